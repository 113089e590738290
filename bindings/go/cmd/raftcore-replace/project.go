package main

// The user's module or workspace, read and changed through the go command.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// environment is the output of `go env`.
type environment struct {
	GOMOD, GOWORK, GOFLAGS             string
	GOOS, GOARCH, GOHOSTOS, GOHOSTARCH string
	CC, CGO_ENABLED, PKG_CONFIG        string
}

type project struct {
	env  environment
	root string
	// "mod" or "work": the go subcommand that edits and vendors this project.
	kind string
	// The names of the project's go.mod or go.work, and of its checksum file.
	file, sums string
	// The -mod flag for go commands, which makes them ignore the vendor folder and add missing
	// requirements and checksums. A module needs -mod=mod for that. In a workspace, -mod=readonly
	// is enough.
	modFlag string
}

func openProject() (*project, error) {
	var env environment
	if err := goJSON(".", nil, &env, "env", "-json"); err != nil {
		return nil, err
	}
	switch {
	case strings.Contains(env.GOFLAGS, "-modfile="):
		return nil, errors.New("this command changes only go.mod: remove -modfile from GOFLAGS")
	case env.GOWORK != "" && env.GOWORK != "off":
		file := filepath.Base(env.GOWORK)
		return &project{env, filepath.Dir(env.GOWORK), "work", file, file + ".sum",
			"-mod=readonly"}, nil
	case env.GOMOD != "" && env.GOMOD != os.DevNull:
		return &project{env, filepath.Dir(env.GOMOD), "mod", "go.mod", "go.sum", "-mod=mod"}, nil
	}
	return nil, errors.New("the current folder is in no Go module: run the command in the folder " +
		"of your go.mod")
}

// goCommand runs the go command in a folder, with extra environment variables, and returns its
// output.
func goCommand(folder string, variables []string, args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = folder, &stderr
	cmd.Env = append(cmd.Environ(), variables...)
	out, err := cmd.Output()
	if err != nil {
		// With -json, `go mod download` writes its error to the standard output.
		return nil, fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err,
			bytes.TrimSpace(append(stderr.Bytes(), out...)))
	}
	return out, nil
}

func goJSON(folder string, variables []string, result any, args ...string) error {
	out, err := goCommand(folder, variables, args...)
	if err != nil {
		return err
	}
	return json.Unmarshal(out, result)
}

func (p *project) run(args ...string) error {
	_, err := goCommand(p.root, nil, args...)
	return err
}

func (p *project) checkCompiler() error {
	// CC may have arguments, and its first word may be quoted.
	compiler, _, _ := strings.Cut(p.env.CC, " ")
	if quote := p.env.CC[:min(1, len(p.env.CC))]; quote == `"` || quote == "'" {
		compiler, _, _ = strings.Cut(p.env.CC[1:], quote)
	}
	if _, err := exec.LookPath(compiler); err != nil {
		return fmt.Errorf("the C compiler %s is missing: install it, or name another one in CC",
			compiler)
	}
	if p.env.CGO_ENABLED != "1" {
		return errors.New("raftcore needs cgo: set CGO_ENABLED=1 for this command and your builds")
	}
	return nil
}

// moduleVersion is the left or right side of a replace directive. Version is empty if that side
// gives no version, for example a local path such as ../raft.
type moduleVersion struct {
	Path    string
	Version string `json:",omitempty"`
}

func (m moduleVersion) String() string {
	if m.Version == "" {
		return m.Path
	}
	return m.Path + "@" + m.Version
}

type replaceLine struct{ Old, New moduleVersion }

// replaceLines returns the project's replace directives for etcd's raft.
func (p *project) replaceLines() ([]replaceLine, error) {
	var file struct{ Replace []replaceLine }
	if err := goJSON(p.root, nil, &file, p.kind, "edit", "-json"); err != nil {
		return nil, err
	}
	var lines []replaceLine
	for _, line := range file.Replace {
		if line.Old.Path == upstreamPath {
			lines = append(lines, line)
		}
	}
	return lines, nil
}

// relative returns a folder's path in the form that a replace line uses.
func (p *project) relative(folder string) string {
	path, err := filepath.Rel(p.root, folder)
	if err != nil { // There is no relative path: the folder is on another volume.
		return folder
	}
	if filepath.IsLocal(path) {
		return "./" + filepath.ToSlash(path)
	}
	return filepath.ToSlash(path)
}

// use adds a replace directive that substitutes raftcore's module for etcd's raft in the project.
// It then checks that both that module and its importers compile.
func (p *project) use(r *record) error {
	own, err := p.replaceLines()
	if err != nil {
		return err
	}
	if _, err := p.swapOverridden(own); err != nil {
		return err
	}
	line := "-replace=" + upstreamPath + "=" + p.relative(r.folder)
	if err := p.run(p.kind, "edit", line); err != nil {
		return err
	}
	announce("Compiling the replacement")
	if err := p.run("build", p.modFlag, upstreamPath); err != nil {
		return err
	}
	if err := p.resolve(); err != nil {
		return err
	}
	return p.vendor(func() error {
		if err := p.compile(); err != nil {
			return err
		}
		if r.After, err = p.digest(); err != nil {
			return err
		}
		return r.write()
	})
}

// compile compiles the packages of the project and of its dependencies that import raft, without
// their tests. Only those can notice the replacement, and a whole project can take many minutes.
// Unlike `go build`, it links nothing: linking is slow, and fails for a Go plugin, which has no
// function main.
func (p *project) compile() error {
	announce("Compiling the packages that import raft")
	const ifImporter = `{{range .Imports}}{{if eq . "` + upstreamPath + `"}}{{$.ImportPath}}` +
		`{{end}}{{end}}`
	listed, err := goCommand(p.root, nil, "list", "-e", "-deps", "-buildvcs=false",
		"-f="+ifImporter, "work")
	importers := strings.Fields(string(listed))
	if err != nil || len(importers) == 0 {
		return err
	}
	// The empty template keeps the list of packages out of the error message.
	args := append([]string{"list", "-export", "-buildvcs=false", `-f={{""}}`}, importers...)
	if err := p.run(args...); err != nil {
		return fmt.Errorf("the project does not build with the replacement, so it stays as it "+
			"was: correct these errors, and run the command again\n%w", err)
	}
	return nil
}

// resolve adds the requirements and checksums that a changed replace line needs.
func (p *project) resolve() error {
	if p.kind == "work" {
		return nil
	}
	announce("Resolving the project's dependencies")
	// List all of the project's packages, because the replacement module may raise the version of
	// protobuf, which other packages also import.
	return p.run("list", p.modFlag, "-e", "-deps", "-test", "./...")
}

// contents maps each file that this command changes to its text. An absent file has no key.
type contents map[string]string

func (p *project) save() (contents, error) {
	saved := contents{}
	for _, name := range []string{p.file, p.sums} {
		data, err := os.ReadFile(filepath.Join(p.root, name))
		if err == nil {
			saved[name] = string(data)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return saved, nil
}

func (p *project) restore(saved contents) error {
	now, err := p.save()
	if err != nil {
		return err
	}
	for _, name := range []string{p.file, p.sums} {
		text, wasThere := saved[name]
		_, isThere := now[name]
		if path := filepath.Join(p.root, name); wasThere && text != now[name] {
			err = errors.Join(err, os.WriteFile(path, []byte(text), 0o666))
		} else if !wasThere && isThere {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}
