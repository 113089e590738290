// Package lib holds the files that locate libraftcore. It has no code.
//
// pkg-config looks for an installed library first. Reading here.pc adds this folder to the end of
// its search path, if it is pkgconf, as on most systems. So without an installed library it finds
// raftcore.pc here: the library that `make lib` has built in the clone that this module is part of.
// If there is none, clone.h ends the build with an error that says what to run.
//
// A published module has the library itself in this folder: see tools/dist/go.
package lib
