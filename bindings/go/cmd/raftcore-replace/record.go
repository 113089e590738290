package main

// This file handles raftcore-replace.json, which records what the command changed in the project,
// so that a later invocation can undo it.

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// The name of the file that records the command's changes. Its presence also marks a folder as a
// generated replacement module.
const recordName = "raftcore-replace.json"

type record struct {
	// The folder of the generated replacement module.
	folder string
	// The path of the project's go.mod or go.work, relative to the replacement module's folder. It
	// identifies the project for which the module was generated.
	Project string
	// The files that the command wrote into the replacement module's folder, except
	// raftcore-replace.json. The command deletes only these files and raftcore-replace.json.
	Files []string
	// Before holds the project's module and checksum files as they were before the command changed
	// them. After is their digest after the change.
	Before contents
	After  string
	// KeepsVersions is true if -undo cannot lower the Go and protobuf versions that this command
	// may have raised. That happens when someone edits the module files after a run: restoring the
	// files from Before would lose the edits. Later runs inherit the flag, because their Before may
	// contain the raised versions.
	KeepsVersions bool
}

func isReplacement(folder string) bool { return exists(filepath.Join(folder, recordName)) }

// lastRun returns the record (raftcore-replace.json) that an earlier run of this command wrote into
// the project's replacement module. It returns nil if the project uses no replacement. It returns
// an empty record if the module's folder belongs to another project or is missing. The folder is
// missing, for example, in a fresh checkout if version control ignores the folder.
func (p *project) lastRun(asked string) (*record, error) {
	lines, err := p.replaceLines()
	if err != nil {
		return nil, err
	}
	for _, line := range lines {
		if line.Old.Version != "" || line.New.Version != "" {
			continue
		}
		r := &record{folder: filepath.Clean(line.New.Path)}
		if !filepath.IsAbs(r.folder) {
			r.folder = filepath.Join(p.root, r.folder)
		}
		if isReplacement(r.folder) {
			stored, err := readRecord(r.folder)
			if err != nil || p.owns(stored) {
				return stored, err
			}
			return r, nil
		}
		if !exists(r.folder) && (r.folder == asked || filepath.Base(r.folder) == defaultFolder) {
			return r, nil
		}
	}
	return nil, nil
}

func (p *project) newRecord(folder string) (*record, error) {
	owner := filepath.Join(physical(p.root), p.file)
	if relative, err := filepath.Rel(physical(folder), owner); err == nil {
		owner = filepath.ToSlash(relative)
	}
	before, err := p.save()
	return &record{folder: folder, Project: owner, Before: before}, err
}

// owner returns the path of the go.mod or go.work file for which the replacement module was
// generated.
func (r *record) owner() string {
	if filepath.IsAbs(r.Project) {
		return r.Project
	}
	return filepath.Join(physical(r.folder), r.Project)
}

// owns reports whether the generated module in r.folder belongs to the project p. The record r
// names the go.mod or go.work for which the module was generated. The module belongs to p if that
// file is p's own. If that file no longer exists, the module has no other owner, so p may take it
// over.
func (p *project) owns(r *record) bool {
	owner := r.owner()
	return !exists(owner) || isSameFile(owner, filepath.Join(p.root, p.file))
}

func readRecord(folder string) (*record, error) {
	path := filepath.Join(folder, recordName)
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r := &record{folder: folder}
	err = json.Unmarshal(data, r)
	if slices.ContainsFunc(r.Files, func(name string) bool { return !filepath.IsLocal(name) }) {
		err = errors.New("it lists a file outside the replacement module's folder")
	}
	if err != nil {
		return nil, fmt.Errorf("%s is damaged (%w): delete its folder and run the command again",
			path, err)
	}
	return r, nil
}

func (r *record) write() error {
	data, err := json.MarshalIndent(r, "", "\t")
	if err != nil {
		return err
	}
	return tree{recordName: append(data, '\n')}.write(r.folder)
}

func (p *project) digest() (string, error) {
	now, err := p.save()
	return fmt.Sprintf("%x", sha256.Sum256([]byte(now[p.file]+"\x00"+now[p.sums]))), err
}

// revert undoes the replacement of etcd's raft in the project's module files. If those files are
// unchanged since raftcore-replace last ran, revert restores their old text. If they have changed,
// revert undoes only the replace directive. In that case it does not lower the Go and protobuf
// versions that raftcore-replace raised, and sets r.KeepsVersions.
func (p *project) revert(r *record) error {
	digest, err := p.digest()
	if err != nil {
		return err
	}
	if digest == r.After {
		return p.restore(r.Before)
	}
	r.KeepsVersions = true
	overridden, err := p.swapOverridden(nil)
	if err != nil {
		return err
	}
	args := []string{p.kind, "edit", "-dropreplace=" + upstreamPath}
	for _, line := range overridden {
		args = append(args, "-replace="+line)
	}
	return p.run(args...)
}
