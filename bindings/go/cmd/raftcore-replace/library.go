package main

// This file decides how the module that replaces etcd's raft gets libraftcore: it either includes
// the library or links an installed copy.

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

type library struct {
	// The files that link the C library: the folder internal/lib, and the files in internal/capi
	// that hold the linker flags.
	files tree
	// The message that tells the user how the library is linked.
	note string
}

const carried = "The replacement module includes libraftcore, " +
	"so a build needs only Go and a C compiler."

func findLibrary(source string, env environment) (library, error) {
	folder := filepath.Join(source, "internal", "lib")
	archive := filepath.Join(folder, "libraftcore-clone.a")
	if env.GOOS == env.GOHOSTOS && env.GOARCH == env.GOHOSTARCH && exists(archive) {
		return libraryOfClone(source, archive, env)
	}
	// A released raftcore module includes prebuilt libraries for some platforms. On all other
	// platforms, the library is found with pkg-config.
	lib := library{files: tree{}, note: carried}
	if !exists(filepath.Join(folder, "libraftcore_"+env.GOOS+"_"+env.GOARCH+".a")) {
		if exec.Command(env.PKG_CONFIG, "--exists", "raftcore").Run() != nil {
			return library{}, fmt.Errorf("libraftcore for %s/%s is missing: run `make lib` in the "+
				"clone of raftcore, or install the library where pkg-config finds it", env.GOOS,
				env.GOARCH)
		}
		lib.note = "The replacement module links the installed libraftcore. The default is the " +
			"shared library, whose folder may have to be in LD_LIBRARY_PATH. Use -tags " +
			"raftcore_static for the static library."
	}
	isLicence := func(name string) bool { return strings.HasPrefix(name, "LICEN") }
	err := errors.Join(
		lib.files.add("internal/lib", folder, func(name string) bool {
			return name != filepath.Base(archive)
		}),
		lib.files.add("internal/lib", source, isLicence),
		lib.files.add("internal/capi", filepath.Join(source, "internal", "capi"), isLinkFile))
	// The replacement has no clone around it, so the shared library needs no build tag there.
	delete(lib.files, "internal/capi/link_clone.go")
	const shared = "internal/capi/link_shared.go"
	lib.files[shared] = bytes.Replace(lib.files[shared],
		[]byte("//go:build raftcore_shared && "), []byte("//go:build "), 1)
	return lib, err
}

func isLinkFile(name string) bool { return strings.HasPrefix(name, "link_") }

const linkCarried = `//go:build %[1]s && %[2]s

package capi

// #cgo CFLAGS: -I${SRCDIR}/../lib
// #cgo LDFLAGS: ${SRCDIR}/../lib/%[3]s -lpthread -ldl -lm
import "C"

import _ "` + ownPath + `/internal/lib" // the library, for go mod vendor
`

const linkElsewhere = `//go:build !(%[1]s && %[2]s)

package capi

// #error This replacement has the library for %[1]s/%[2]s. Run raftcore-replace on this platform.
import "C"
`

// libraryOfClone copies the C library that `make lib` built in a clone of raftcore, so that the
// replacement module does not depend on that clone.
func libraryOfClone(source, archive string, env environment) (library, error) {
	data, err := os.ReadFile(archive)
	if err != nil {
		return library{}, err
	}
	// Put a hash of the contents into the library's file name, because Go's build cache notices a
	// changed name but not changed contents.
	name := fmt.Sprintf("libraftcore_%.6x.a", sha256.Sum256(data))
	link := fmt.Appendf(nil, linkCarried, env.GOOS, env.GOARCH, name)
	files := tree{
		"internal/lib/" + name:            data,
		"internal/lib/lib.go":             []byte("// Package lib has libraftcore.\npackage lib\n"),
		"internal/capi/link_carried.go":   link,
		"internal/capi/link_elsewhere.go": fmt.Appendf(nil, linkElsewhere, env.GOOS, env.GOARCH),
	}
	clone := filepath.Join(source, "..", "..")
	return library{files, carried}, errors.Join(
		files.add("internal/lib", filepath.Join(clone, "include"), named("raftcore.h")),
		files.add("internal/lib", clone, named("LICENSE")))
}
