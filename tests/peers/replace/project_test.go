// Package replace tests the command raftcore-replace as a user runs it.
package replace

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	upstream = "go.etcd.io/raft/v3"
	// The folder into which raftcore-replace writes the module that replaces etcd's raft.
	replacement = "raftcore-etcd-raft"
)

var (
	root = must(filepath.Abs("../../.."))
	// The versions of etcd's raft that raftcore-replace supports.
	versions = []string{"v3.7.0", "v3.6.0"}
	// The path of the raftcore-replace binary. TestMain builds it once; the wrapper script would
	// rebuild it at each call.
	replacer = filepath.Join(root, "target", "replace", "raftcore-replace")
	// The cargo folder of the library that is tested: see tools/build.
	built = builtFolder()
	// A copy of what raftcore-replace needs of this repository, in which the tested library stands
	// where `make lib` puts the optimised one.
	builtClone = filepath.Join(root, "target", "replace", "built-clone")
)

func builtFolder() string {
	if os.Getenv("RAFTCORE_PROFILE") == "release" {
		return filepath.Join(root, "target", "release")
	}
	return filepath.Join(root, "target", "debug")
}

const makeClone = `
rm -rf "$1"
mkdir -p "$1/bindings" "$1/target"
cp -R include LICENSE "$1"
cp -R bindings/go "$1/bindings"
ln -s "$2" "$1/target/release"`

func TestMain(m *testing.M) {
	clone := exec.Command("sh", "-ec", makeClone, "-", builtClone, built)
	clone.Dir = root
	must(clone.Output())
	build := exec.Command("go", "build", "-o", replacer, "./cmd/raftcore-replace")
	build.Dir, build.Stderr = filepath.Join(builtClone, "bindings/go"), os.Stderr
	if err := build.Run(); err != nil {
		panic(err)
	}
	m.Run()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// project is a folder in which commands run.
type project struct {
	t         *testing.T
	folder    string
	variables []string
}

// emptyProject creates an empty project folder whose path depends only on name. A stable path lets
// consecutive tests with the same name share Go's build cache, which identifies a package by its
// folder. The generated replacement module is then compiled only once.
func emptyProject(t *testing.T, name string) project {
	folder := filepath.Join(root, "target", "replace", name)
	check(t, os.RemoveAll(folder))
	check(t, os.MkdirAll(folder, 0o777))
	return project{t: t, folder: folder}
}

func (p project) path(name string) string { return filepath.Join(p.folder, name) }

func (p project) in(name string) project { return project{p.t, p.path(name), p.variables} }

func (p project) with(variables ...string) project {
	return project{p.t, p.folder, slices.Concat(p.variables, variables)}
}

func (p project) write(name, text string) {
	check(p.t, os.MkdirAll(filepath.Dir(p.path(name)), 0o777))
	check(p.t, os.WriteFile(p.path(name), []byte(text), 0o666))
}

func (p project) has(name string) bool {
	_, err := os.Stat(p.path(name))
	return err == nil
}

func (p project) read(name string) string { return string(must(os.ReadFile(p.path(name)))) }

// copyFrom copies the files of a folder into the project's folder.
func (p project) copyFrom(folder string) { check(p.t, os.CopyFS(p.folder, os.DirFS(folder))) }

func (p project) command(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(p.t.Context(), name, args...)
	cmd.Dir = p.folder
	cmd.Env = append(cmd.Environ(), p.variables...)
	return cmd
}

func (p project) run(name string, args ...string) string {
	p.t.Helper()
	out, err := p.command(name, args...).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s %s in %s: %v\n%s", name, args, p.folder, err, out)
	}
	return string(out)
}

// script returns the path of the raftcore-replace script in a clone of this repository.
func script(clone string) string { return filepath.Join(clone, "bindings/go/replace") }

func (p project) replace(args ...string) string {
	p.t.Helper()
	return p.run(replacer, args...)
}

// insteadOfCompiling makes raftcore-replace run a shell command where it would compile.
func (p project) insteadOfCompiling(command string) project {
	folder := p.t.TempDir()
	text := fmt.Sprintf(`#!/bin/sh
if [ "$1" = build ] || [ "$2" = -export ]; then %s; else exec '%s' "$@"; fi`,
		command, must(exec.LookPath("go")))
	check(p.t, os.WriteFile(filepath.Join(folder, "go"), []byte(text), 0o777))
	return p.with("PATH=" + folder + ":" + os.Getenv("PATH"))
}

// withoutCompiling makes raftcore-replace skip its build step, which is slow in a new folder. It is
// for tests that only check files.
func (p project) withoutCompiling() project { return p.insteadOfCompiling("true") }

// digests returns a digest of each file in the project's folder.
func (p project) digests() map[string][32]byte {
	all := map[string][32]byte{}
	files := os.DirFS(p.folder)
	check(p.t, fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all[name] = sha256.Sum256([]byte(p.read(name)))
		}
		return err
	}))
	return all
}

func (p project) expectFiles(want map[string][32]byte) {
	p.t.Helper()
	got := p.digests()
	all := maps.Clone(got)
	maps.Copy(all, want)
	for name := range all {
		if got[name] != want[name] {
			p.t.Errorf("%s has changed", name)
		}
	}
}

// implementations reports which Raft a binary contains: "raftcore", "upstream", or both.
func implementations(binary string) string {
	data := must(os.ReadFile(binary))
	var found []string
	if bytes.Contains(data, []byte("raftcore_node_step")) {
		found = append(found, "raftcore")
	}
	// A binary with a working copy of etcd's raft contains the symbol becomeLeader, whatever the
	// copy's import path.
	if bytes.Contains(data, []byte(".(*raft).becomeLeader")) {
		found = append(found, "upstream")
	}
	return strings.Join(found, " and ")
}

func expect[T comparable](t *testing.T, what string, want, got T) {
	t.Helper()
	if want != got {
		t.Fatalf("%s: want %v, got %v", what, want, got)
	}
}

func expectText(t *testing.T, want, said string) {
	t.Helper()
	if !strings.Contains(said, want) {
		t.Fatalf("want %q in:\n%s", want, said)
	}
}

func goMod(name, goVersion, requirement string) string {
	return fmt.Sprintf("module %s\n\ngo %s\n\nrequire %s\n", name, goVersion, requirement)
}
