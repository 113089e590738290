package capi

// This file checks the version of the linked library.

/*
#include "shim.h"
*/
import "C"

const headerVersion = C.RAFTCORE_VERSION_MAJOR*1_000_000 + C.RAFTCORE_VERSION_MINOR*1_000 +
	C.RAFTCORE_VERSION_PATCH

var libraryVersion = uint32(C.raftcore_version_number())

// checkLibrary refuses a shared library that is older than the headers. Its structs may lack fields
// that this package reads.
func checkLibrary() error {
	if libraryVersion >= headerVersion {
		return nil
	}
	return &Error{Status: StatusMisuse, Text: "libraftcore " + C.GoString(C.raftcore_version()) +
		" is older than the headers that this program was compiled with: upgrade the library"}
}
