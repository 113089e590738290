package main

// In-memory file trees, which are read from folders and then modified.

import (
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// tree maps slash-separated paths to file contents.
type tree map[string][]byte

func named(names ...string) func(string) bool {
	return func(name string) bool { return slices.Contains(names, name) }
}

// isSource reports whether a file is a source file of a package, and not a test.
func isSource(name string) bool {
	return slices.Contains([]string{".go", ".c", ".h", ".proto"}, path.Ext(name)) &&
		!strings.HasSuffix(name, "_test.go")
}

// add reads the files in folder that isWanted accepts, ignoring subfolders, and adds them to the
// tree under the path prefix `to`.
func (t tree) add(to, folder string, isWanted func(name string) bool) error {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.IsDir() || !isWanted(entry.Name()) {
			continue
		}
		data, err := os.ReadFile(filepath.Join(folder, entry.Name()))
		if err != nil {
			return err
		}
		t[path.Join(to, entry.Name())] = data
	}
	return nil
}

// merge adds the files of another tree under the path prefix `to`.
func (t tree) merge(to string, other tree) {
	for name, data := range other {
		t[path.Join(to, name)] = data
	}
}

// rewriteImports passes each import path of each Go file through the function `change`.
func (t tree) rewriteImports(change func(path string) string) error {
	for name, data := range t {
		if path.Ext(name) != ".go" {
			continue
		}
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, name, data, parser.ImportsOnly)
		if err != nil {
			return err
		}
		// Iterate backwards, so that the offsets of the remaining imports stay valid.
		for _, spec := range slices.Backward(file.Imports) {
			old, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				return err
			}
			at := positions.Position(spec.Path.Pos()).Offset
			data = slices.Concat(data[:at], []byte(strconv.Quote(change(old))),
				data[at+len(spec.Path.Value):])
		}
		t[name] = data
	}
	return nil
}
