package main

// This file manages the folder of the generated replacement module. In that folder, the command
// changes only the files that raftcore-replace.json lists.

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
)

// The go command rejects a package with cgo flags if its path has one of these characters.
const refusedByCgo = "\"#&'()*;<>?[\\]`{|}"

func (p *project) chooseFolder(asked string, last *record) string {
	switch {
	case asked != "":
		return asked
	case last != nil:
		return last.folder
	}
	return filepath.Join(p.root, defaultFolder)
}

// checkFolder returns an error unless the folder is empty or holds this project's replacement
// module.
func (p *project) checkFolder(folder string, last *record) error {
	refuse := func(reason string) error {
		return fmt.Errorf("%s %s: name another folder with -o", folder, reason)
	}
	if at := strings.IndexAny(filepath.ToSlash(folder), refusedByCgo); at >= 0 {
		return refuse(fmt.Sprintf("has the character %c, which cgo refuses", folder[at]))
	}
	if p.isVendored() && strings.ContainsFunc(p.relative(folder), unicode.IsSpace) {
		return refuse("has a space, which Go cannot record in vendor/modules.txt")
	}
	if isWithin(folder, filepath.Join(p.root, "vendor")) {
		return refuse("is in the vendor folder, which Go overwrites")
	}
	if last != nil && isWithin(filepath.Dir(folder), last.folder) {
		return refuse("is inside the generated replacement module")
	}
	if isReplacement(folder) {
		r, err := readRecord(folder)
		if err == nil && !p.owns(r) {
			return refuse("is the replacement of " + r.Project)
		}
		return err
	}
	entries, err := os.ReadDir(folder)
	if len(entries) > 0 {
		return refuse("has other files")
	}
	return unlessAbsent(err)
}

// install writes the replacement module's files and raftcore-replace.json into r.folder, and then
// runs the callback `use`. If any step fails, install restores the folder's old contents.
func (r *record) install(files tree, use func() error) error {
	old, err := installed(r.folder)
	if err != nil {
		return err
	}
	r.Files = slices.Sorted(maps.Keys(files))
	for _, name := range r.Files {
		file := filepath.Join(r.folder, name)
		if _, isOurs := old[name]; !isOurs && exists(file) {
			return fmt.Errorf("%s is in the way and was not written by this command: "+
				"move it elsewhere", file)
		}
	}
	stale := slices.DeleteFunc(slices.Collect(maps.Keys(old)), func(name string) bool {
		return name == recordName || slices.Contains(r.Files, name)
	})
	// Delete the stale files before rewriting raftcore-replace.json, and write the new files after
	// it. That way the JSON file lists every file that we wrote, even if the command is killed
	// between steps.
	steps := []func() error{
		func() error { return removeFiles(r.folder, stale) },
		r.write,
		func() error { return files.write(r.folder) },
		use,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return errors.Join(err, r.uninstall(), old.write(r.folder))
		}
	}
	return nil
}

// installed reads a folder's raftcore-replace.json and all files that it lists.
func installed(folder string) (tree, error) {
	files := tree{}
	if !isReplacement(folder) {
		return files, nil
	}
	r, err := readRecord(folder)
	if err != nil {
		return nil, err
	}
	for _, name := range append(r.Files, recordName) {
		data, err := os.ReadFile(filepath.Join(folder, name))
		if err == nil {
			files[name] = data
		} else if unlessAbsent(err) != nil {
			return nil, err
		}
	}
	return files, nil
}

// uninstall removes raftcore-replace.json and the files that it lists. It also removes the folder
// if that leaves it empty.
func (r *record) uninstall() error {
	err := removeFiles(r.folder, append(slices.Clone(r.Files), recordName))
	removeIfEmpty(r.folder)
	return err
}

// removeFiles removes the named files below a folder, and any subfolders that become empty.
func removeFiles(folder string, names []string) error {
	for _, name := range names {
		if err := unlessAbsent(os.Remove(filepath.Join(folder, name))); err != nil {
			return err
		}
		for parent := path.Dir(name); parent != "."; parent = path.Dir(parent) {
			removeIfEmpty(filepath.Join(folder, parent))
		}
	}
	return nil
}

func removeIfEmpty(folder string) {
	// Skip symbolic links: os.Remove refuses a non-empty folder, but would remove a link to one.
	if info, err := os.Lstat(folder); err == nil && info.IsDir() {
		_ = os.Remove(folder)
	}
}

func (t tree) write(folder string) error {
	for name, data := range t {
		file := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
			return err
		}
		if err := os.WriteFile(file, data, 0o666); err != nil {
			return err
		}
	}
	return nil
}

func unlessAbsent(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func isSameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

// isWithin reports whether file is folder or is below folder. Neither needs to exist.
func isWithin(file, folder string) bool {
	relative, err := filepath.Rel(physical(folder), physical(file))
	return err == nil && filepath.IsLocal(relative)
}

// physical resolves the symbolic links in an absolute path. Trailing components that do not exist
// are kept as they are.
func physical(file string) string {
	if resolved, err := filepath.EvalSymlinks(file); err == nil {
		return resolved
	}
	if parent := filepath.Dir(file); parent != file {
		return filepath.Join(physical(parent), filepath.Base(file))
	}
	return file
}
