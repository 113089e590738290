// Package lib holds the files that locate libraftcore. It has no code.
//
// Without a build tag, the build uses the library that `make lib` built in the surrounding raftcore
// checkout. If that library was not built, the build fails with an error that names the command to
// run (see clone.h).
//
// The tags raftcore_shared and raftcore_static select an installed library, which pkg-config finds.
// The module cannot choose between the two by itself: Go fails if pkg-config lacks a package, and
// does not let a module add to pkg-config's search path.
//
// `go mod vendor` copies neither symbolic links nor files outside the module, so it omits the
// checkout's library and headers. The build's error then names the command that copies them.
//
// A published module has the library itself in this folder: see tools/dist/go.
package lib
