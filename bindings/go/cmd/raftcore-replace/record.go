package main

// The record of what a run changed in the project, so that the next run can undo it.

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// The name of the record's file. Its presence also marks the folder as a replacement.
const recordName = "raftcore-replace.json"

type record struct {
	// The folder of the replacement.
	folder string
	// The go.mod or go.work that the folder was written for, relative to the folder.
	Project string
	// The files that the run wrote into the folder, except the record. Only these files are ever
	// deleted.
	Files []string
	// The project's files before the run, and their digest after it.
	Before contents
	After  string
	// Whether Before may have versions of Go and protobuf that an earlier run raised.
	KeepsVersions bool
}

func isReplacement(folder string) bool { return exists(filepath.Join(folder, recordName)) }

// lastRun returns the record of the replacement that the project uses, or nil. The record is empty
// if the folder is missing, as in a checkout of a repository that ignores it, or if it is another
// project's.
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

// owner returns the path of the go.mod or go.work that the folder was written for.
func (r *record) owner() string {
	if filepath.IsAbs(r.Project) {
		return r.Project
	}
	return filepath.Join(physical(r.folder), r.Project)
}

// owns reports whether a record belongs to this project, or to a project that no longer exists.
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
		err = errors.New("it names a file outside the folder")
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

// revert removes the replacement from the project's files. If they are unchanged since the run, it
// restores their old text. Otherwise it changes only the replace line, and sets r.KeepsVersions.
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
