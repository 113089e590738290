package main

// This file locates the source code of two modules: the version of etcd's raft that the user's
// project uses, and raftcore.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
)

// The paths of the Go modules that contained etcd's raft before version 3.6.
var olderPaths = []string{"go.etcd.io/etcd/raft/v3", "go.etcd.io/etcd", "github.com/coreos/etcd"}

// upstream is the copy of etcd's raft that the project uses.
type upstream struct {
	folder  string
	version string
	// "3.6" or "3.7".
	series string
	// The module that the user has already substituted for etcd's raft with a replace directive.
	// The directive may be in the project or in a module of its workspace. Nil if there is none.
	fork *module
}

// module is the JSON output of `go list -m` and `go mod download`.
type module struct {
	Path, Version, Dir string
	Main               bool
	Replace            *module
	Error              *struct{ Err string }
}

func (m module) isReplacedByRaftcore() bool {
	return m.Replace != nil && m.Replace.Version == "" && isReplacement(m.Replace.Dir)
}

// replacedInModule returns the error for a workspace in which one module already replaces etcd's
// raft with raftcore.
func replacedInModule(m module) error {
	r, err := readRecord(m.Replace.Dir)
	if err != nil {
		return err
	}
	return fmt.Errorf("the module in %s has its own replacement by raftcore: first run the "+
		"command in that folder with -undo and GOWORK=off", filepath.Dir(r.owner()))
}

func (p *project) module(path string) (module, error) {
	var m module
	err := goJSON(p.root, nil, &m, "list", p.modFlag, "-m", "-e", "-json", path)
	return m, err
}

func findUpstream(p *project) (upstream, error) {
	m, err := p.module(upstreamPath)
	switch {
	case err != nil:
		return upstream{}, err
	case m.Main:
		return upstream{}, fmt.Errorf("%s is a main module of this project, not a dependency: "+
			"run the command in a program that depends on it", upstreamPath)
	case m.Version == "":
		return upstream{}, explainAbsence(p)
	case m.isReplacedByRaftcore():
		return upstream{}, replacedInModule(m)
	}
	up := upstream{folder: m.Dir, version: m.Version, fork: m.Replace}
	if m.Replace != nil && m.Replace.Path == upstreamPath {
		up.version = m.Replace.Version
	}
	for _, series := range []string{"3.6", "3.7"} {
		if strings.HasPrefix(up.version, "v"+series+".") {
			up.series = series
		}
	}
	if up.series == "" {
		return upstream{}, unsupported(upstreamPath, up.version)
	}
	if strings.HasPrefix(up.version, "v"+up.series+".0-alpha") {
		return upstream{}, fmt.Errorf("this program uses %s %s, an alpha version whose API "+
			"differs from the final release: upgrade to v%s.0", upstreamPath, up.version, up.series)
	}
	if m.Replace != nil && m.Replace.Version == "" {
		if !exists(m.Replace.Dir) {
			return upstream{}, fmt.Errorf("%s, which replaces %s, is missing: if this command "+
				"wrote it, name it with -o", m.Replace.Path, upstreamPath)
		}
		if m.Error != nil {
			return upstream{}, errors.New(m.Error.Err)
		}
		return up, nil
	}
	up.folder, err = download(p.root, nil, upstreamPath)
	return up, err
}

func unsupported(path, version string) error {
	return fmt.Errorf("this program uses %s %s, but raftcore replaces only versions 3.6 and 3.7 "+
		"of %s", path, version, upstreamPath)
}

func explainAbsence(p *project) error {
	for _, path := range olderPaths {
		if m, err := p.module(path); err == nil && m.Version != "" {
			return unsupported(path, m.Version)
		}
	}
	return fmt.Errorf("%s does not require %s: if the program uses it, run `go mod tidy` first",
		p.file, upstreamPath)
}

// download returns the folder of a module in the module cache.
func download(folder string, variables []string, query string) (string, error) {
	var m struct{ Dir string }
	err := goJSON(folder, variables, &m, "mod", "download", "-json", query)
	return m.Dir, err
}

// The environment variables for a go command that must not see the user's project.
var outsideProject = []string{"GOWORK=off"}

// findSource returns the folder of the module that this command was built from.
func findSource() (string, error) {
	if _, file, _, ok := runtime.Caller(0); ok && filepath.IsAbs(file) && exists(file) {
		return filepath.Join(filepath.Dir(file), "..", ".."), nil
	}
	// The source path that was recorded at build time is unusable: the command was built with
	// -trimpath, or the module cache has been cleaned since. So download the module.
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Sum != "" {
		empty, err := os.MkdirTemp("", "raftcore-replace")
		if err != nil {
			return "", err
		}
		defer os.RemoveAll(empty)
		return download(empty, outsideProject, ownPath+"@"+info.Main.Version)
	}
	return "", errors.New("the sources of raftcore are missing: clone raftcore and run its " +
		"script bindings/go/replace")
}
