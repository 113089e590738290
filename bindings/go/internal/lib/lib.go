// Package lib holds the files that locate libraftcore. It has no code.
//
// pkg-config looks for an installed libraftcore first. Failing that, the build uses the library
// that `make lib` built in the surrounding raftcore checkout. If that library was not built, the
// build fails with an error that names the command to run (see clone.h).
//
// The fallback needs pkgconf, which is the pkg-config of most systems. When pkgconf is given the
// path of a .pc file, it appends that file's folder to its search path. The cgo directives pass it
// the placeholder here.pc for this purpose. pkgconf then finds this folder's raftcore.pc, which
// points to the checkout's library.
//
// `go mod vendor` copies neither symbolic links nor files outside the module, so it omits the
// checkout's library and headers. The build's error then names the command that copies them.
//
// A published module has the library itself in this folder: see tools/dist/go.
package lib
