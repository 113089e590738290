// Raftcore-replace makes a Go program that depends on go.etcd.io/raft/v3, directly or through
// another module, run on raftcore. It writes a replacement module into a folder and adds the
// replace line to go.mod or go.work.
//
// The command imports only the standard library, so it adds no dependency to raftcore's Go module.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
)

const (
	upstreamPath  = "go.etcd.io/raft/v3"
	ownPath       = "github.com/raftcore/raftcore/bindings/go"
	defaultFolder = "raftcore-etcd-raft"
)

const usage = `usage: raftcore-replace [-o folder] [-undo]

Run it in a Go module or workspace that depends on go.etcd.io/raft/v3, version 3.6 or 3.7. It
replaces that module by raftcore. Run it again after an upgrade of either.

`

func main() {
	folder := flag.String("o", "", "the `folder` of the replacement (default: that of the last "+
		"run, or "+defaultFolder+" beside go.mod or go.work)")
	isUndo := flag.Bool("undo", false, "remove the replacement")
	flag.Usage = func() {
		fmt.Fprint(flag.CommandLine.Output(), usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	if flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	// Survive Ctrl-C, so that this process can restore the project's files. The signal still
	// interrupts the running go subprocess.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM)
	if err := run(*folder, *isUndo); err != nil {
		fmt.Fprintln(os.Stderr, "raftcore-replace:", err)
		os.Exit(1)
	}
}

// announce names a slow step. It writes to standard error, because scripts read the result from
// standard output.
func announce(step string) { fmt.Fprintln(os.Stderr, step+"...") }

// run installs or undoes the replacement of etcd's raft. If that step fails, run leaves the project
// unchanged. If it succeeds, run deletes the previous replacement module, unless the project still
// uses that module.
func run(folder string, isUndo bool) error {
	p, err := openProject()
	if err != nil {
		return err
	}
	if folder != "" {
		if folder, err = filepath.Abs(folder); err != nil {
			return err
		}
	}
	last, err := p.lastRun(folder)
	if err != nil {
		return err
	}
	saved, err := p.save()
	if err != nil {
		return err
	}
	if isUndo {
		err = undo(p, last)
	} else {
		folder = p.chooseFolder(folder, last)
		err = replace(p, last, folder)
	}
	if err != nil {
		return errors.Join(err, p.restore(saved))
	}
	if last == nil || len(last.Files) == 0 || !isUndo && isSameFile(last.folder, folder) {
		return nil
	}
	if err := last.uninstall(); err != nil {
		return err
	}
	if exists(last.folder) {
		fmt.Printf("The folder %s has other files, and stays in place.\n", p.relative(last.folder))
	}
	return nil
}

func undo(p *project, last *record) error {
	if last == nil {
		if p.kind == "work" {
			if m, err := p.module(upstreamPath); err == nil && m.isReplacedByRaftcore() {
				return replacedInModule(m)
			}
		}
		fmt.Printf("%s has no replacement by raftcore: there is nothing to undo.\n", p.file)
		return nil
	}
	if err := p.revert(last); err != nil {
		return err
	}
	if err := p.resolve(); err != nil {
		return err
	}
	if err := p.vendor(func() error { return nil }); err != nil {
		return err
	}
	fmt.Printf("%s is no longer replaced by raftcore.\n", upstreamPath)
	if last.KeepsVersions {
		fmt.Printf("Your module files changed after raftcore-replace ran, "+
			"so %s keeps any version that the command raised: "+
			"check the go line and the version of %s.\n", p.file, protobufPath)
	}
	return nil
}

func replace(p *project, last *record, folder string) error {
	source, err := findSource()
	if err != nil {
		return err
	}
	if err := p.checkCompiler(); err != nil {
		return err
	}
	lib, err := findLibrary(source, p.env)
	if err != nil {
		return err
	}
	if last != nil {
		if err := p.revert(last); err != nil {
			return err
		}
	}
	next, err := p.newRecord(folder)
	if err != nil {
		return err
	}
	next.KeepsVersions = last != nil && last.KeepsVersions
	up, err := findUpstream(p)
	if err != nil {
		return err
	}
	if err := p.checkFolder(folder, last); err != nil {
		return err
	}
	files, err := replacementModule(source, up, lib)
	if err != nil {
		return err
	}
	if err := next.install(files, func() error { return p.use(next) }); err != nil {
		return err
	}
	fmt.Printf("%s %s is replaced by raftcore in %s.\n%s\n", upstreamPath, up.version,
		p.relative(folder), lib.note)
	if up.fork != nil {
		fmt.Printf("This overrides your own replacement, %s; -undo restores it.\n",
			moduleVersion{up.fork.Path, up.fork.Version})
	}
	if p.kind == "mod" {
		fmt.Println("Run `go mod tidy` to remove the checksums that go.sum no longer needs.")
	}
	fmt.Println("Build with Go 1.27 or later and CGO_ENABLED=1.")
	return nil
}
