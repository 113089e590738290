package main

// This file preserves the user's own replace directives for etcd's raft. While raftcore overrides
// them, they are kept as comments in go.mod or go.work, so that -undo can restore them even if the
// replacement module's folder is missing.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const overriddenPrefix = "// raftcore-replace -undo restores: "

// swapOverridden saves the given replace directives as comments in go.mod or go.work, so that -undo
// can restore them. It deletes the directives that were saved there before, and returns them in the
// format of the go command's -replace flag.
func (p *project) swapOverridden(lines []replaceLine) ([]string, error) {
	path := filepath.Join(p.root, p.file)
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var earlier []string
	var text strings.Builder
	for line := range strings.Lines(string(data)) {
		if rest, ok := strings.CutPrefix(strings.TrimSpace(line), overriddenPrefix); ok {
			earlier = append(earlier, rest)
		} else {
			text.WriteString(line)
		}
	}
	for _, line := range lines {
		// Put an empty line before the comment. Go would otherwise attach the comment to the
		// preceding directive, and might remove both together.
		fmt.Fprintf(&text, "\n\n%s%s=%s\n", overriddenPrefix, line.Old, line.New)
	}
	if text.String() == string(data) {
		return nil, nil
	}
	return earlier, os.WriteFile(path, []byte(text.String()), 0o666)
}
