package main

// The user's own replace lines for upstream's module. While the replacement overrides them, they
// are kept as comments in go.mod or go.work, so that -undo finds them even without the folder.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const overriddenPrefix = "// raftcore-replace -undo restores: "

// swapOverridden writes comments for these lines. It removes the earlier comments and returns their
// lines, in the form that the flag -replace takes.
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
		// The empty line detaches the comment from a directive that Go may remove.
		fmt.Fprintf(&text, "\n\n%s%s=%s\n", overriddenPrefix, line.Old, line.New)
	}
	if text.String() == string(data) {
		return nil, nil
	}
	return earlier, os.WriteFile(path, []byte(text.String()), 0o666)
}
