package main

// The replacement module either includes libraftcore or links an installed copy.

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

type library struct {
	// The folder internal/lib, and the files of internal/capi with the linker flags.
	files tree
	// The message that tells the user how the library is linked.
	note string
}

const carried = "It carries the library, so a build needs only Go and a C compiler."

func findLibrary(source string, env environment) (library, error) {
	folder := filepath.Join(source, "internal", "lib")
	archive := filepath.Join(folder, "libraftcore-clone.a")
	if env.GOOS == env.GOHOSTOS && env.GOARCH == env.GOHOSTARCH && exists(archive) {
		return libraryOfClone(source, archive, env)
	}
	// A released module includes prebuilt libraries. On other platforms, the module uses
	// pkg-config.
	lib := library{files: tree{}, note: carried}
	if !exists(filepath.Join(folder, "libraftcore_"+env.GOOS+"_"+env.GOARCH+".a")) {
		if exec.Command(env.PKG_CONFIG, "--exists", "raftcore").Run() != nil {
			return library{}, fmt.Errorf("libraftcore for %s/%s is missing: run `make lib` in the "+
				"clone of raftcore, or install the library where pkg-config finds it", env.GOOS,
				env.GOARCH)
		}
		lib.note = "It uses the installed library: the shared one, whose folder may have to be " +
			"in LD_LIBRARY_PATH, or with -tags raftcore_static the static one."
	}
	isLicence := func(name string) bool { return strings.HasPrefix(name, "LICEN") }
	return lib, errors.Join(
		lib.files.add("internal/lib", folder, func(name string) bool {
			return name != filepath.Base(archive)
		}),
		lib.files.add("internal/lib", source, isLicence),
		lib.files.add("internal/capi", filepath.Join(source, "internal", "capi"), isLinkFile))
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

// libraryOfClone copies the library that `make lib` has built, so that the replacement does not
// depend on the clone.
func libraryOfClone(source, archive string, env environment) (library, error) {
	data, err := os.ReadFile(archive)
	if err != nil {
		return library{}, err
	}
	// Go's build cache notices when a library's name changes, but not when its contents change.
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
