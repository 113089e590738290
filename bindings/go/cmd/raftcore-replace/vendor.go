package main

// This file keeps the project's vendor folder consistent with its go.mod or go.work.

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// isVendored reports whether the project uses a vendor folder. In workspace mode, Go ignores a
// module's vendor folder. Outside workspace mode, it ignores a workspace's vendor folder.
func (p *project) isVendored() bool {
	list, err := os.ReadFile(filepath.Join(p.root, "vendor", "modules.txt"))
	return err == nil && bytes.HasPrefix(list, []byte("## workspace")) == (p.kind == "work")
}

// vendor regenerates the vendor folder, if the project uses one, and calls check. If either step
// fails, the project keeps its old vendor folder.
func (p *project) vendor(check func() error) error {
	if !p.isVendored() {
		return check()
	}
	announce("Vendoring")
	// Go ignores a folder whose name begins with a dot.
	scratch, err := os.MkdirTemp(p.root, ".raftcore-replace-")
	if err != nil {
		return err
	}
	current := filepath.Join(p.root, "vendor")
	old, next := filepath.Join(scratch, "old"), filepath.Join(scratch, "new")
	if err = p.run(p.kind, "vendor", "-o", next); err == nil {
		err = os.Rename(current, old)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(scratch))
	}
	// The new vendor folder may not exist: Go creates none for a project without dependencies.
	if err = unlessAbsent(os.Rename(next, current)); err == nil {
		err = check()
	}
	if err != nil {
		if failed := errors.Join(os.RemoveAll(current), os.Rename(old, current)); failed != nil {
			return fmt.Errorf("%w\n%w: move %s to %s", err, failed, old, current)
		}
	}
	if failed := os.RemoveAll(scratch); failed != nil {
		fmt.Printf("%v: delete %s.\n", failed, scratch)
	}
	return err
}
