package replace

// Tests that raftcore-replace does not delete or overwrite files of the user or of other projects.

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestUserFilesInTheReplacementFolderSurviveARerunAndUndo(t *testing.T) {
	p := newProgram(t, "v3.7.0").withoutCompiling()
	p.replace()
	for _, name := range []string{".git/HEAD", "raftpb/BUILD.bazel"} {
		p.write(replacement+"/"+name, "mine")
	}
	replaced := p.digests()
	p.replace()
	p.expectFiles(replaced)
	expectText(t, "has other files, and stays", p.replace("-undo"))
	expect(t, "files in the folder", 2, len(p.in(replacement).digests()))
}

func TestUpgradeRefusesToOverwriteAFileThatTheUserAdded(t *testing.T) {
	p := newProgram(t, "v3.7.0").withoutCompiling()
	p.useFork("quorum/forked.go", "package quorum\n")
	p.replace()
	p.write(replacement+"/quorum/added.go", "package quorum // mine\n")
	p.write("fork/quorum/added.go", "package quorum\n")
	p.expectRefusal("added.go is in the way and was not written by this command", replacer)
}

func TestTheGeneratedModuleSurvivesARerunThroughASymlink(t *testing.T) {
	p := newProgram(t, "v3.7.0").withoutCompiling()
	p.replace("-o", "real/raft")
	check(t, os.Symlink("real", p.path("link")))
	p.replace("-o", "link/raft")
	expect(t, "the replacement module still exists", true, p.has("link/raft/go.mod"))
}

func TestASecondProjectCannotReuseAReplacementFolder(t *testing.T) {
	first := newProgram(t, "v3.7.0").withoutCompiling()
	second := first.in("library")
	first.replace()
	replaced := first.in(replacement).digests()
	second.expectRefusal("is the replacement of ../go.mod", replacer, "-o", "../"+replacement)
	second.run("go", "mod", "edit", "-replace", upstream+"=../"+replacement)
	second.expectRefusal("is the replacement of ../go.mod", replacer)
	second.replace("-undo")
	first.in(replacement).expectFiles(replaced)
}

func TestUndoInAWorkspaceFailsIfAModuleHasItsOwnReplacement(t *testing.T) {
	p := newProgram(t, "v3.7.0").withoutCompiling()
	p.replace()
	p = p.with("GOWORK=")
	p.run("go", "work", "init", ".")
	refusal := "the module in " + must(filepath.EvalSymlinks(p.folder)) + " has its own " +
		"replacement by raftcore: first run the command in that folder with -undo and GOWORK=off"
	p.expectRefusal(refusal, replacer, "-undo")
	p.expectRefusal(refusal, replacer)
}

// In workspace mode, Go ignores a module's vendor folder. With GOWORK=off, Go ignores the
// workspace's vendor folder.
func TestAVendorFolderThatGoIgnoresIsLeftUnchanged(t *testing.T) {
	modes := map[string]string{"mod": "GOWORK=off", "work": "GOWORK="}
	for kind, other := range map[string]string{"mod": "work", "work": "mod"} {
		p := newProgram(t, "v3.7.0").withoutCompiling()
		p.with("GOWORK=").run("go", "work", "init", ".")
		p.with(modes[kind]).run("go", kind, "vendor")
		vendored := p.read("vendor/modules.txt")
		p.with(modes[other]).replace()
		expect(t, kind+": modules.txt is kept", true, vendored == p.read("vendor/modules.txt"))
	}
}

// signalled runs raftcore-replace, and sends it a signal during its compile step.
func (p project) signalled(signal string) {
	cmd := p.insteadOfCompiling("kill -" + signal + " $PPID $$").command(replacer)
	expect(p.t, "it fails", true, cmd.Run() != nil)
}

func TestAnInterruptedReplaceCommandChangesNoFiles(t *testing.T) {
	p := newProgram(t, "v3.7.0")
	before := p.digests()
	p.signalled("TERM")
	p.expectFiles(before)
}

func TestUndoRestoresTheUsersReplaceDirectiveAfterRaftcoreReplaceWasKilled(t *testing.T) {
	p := newProgram(t, "v3.7.0")
	p.useFork("quorum/forked.go", "package quorum\n")
	p.signalled("KILL")
	p.replace("-undo")
	expectText(t, "=> ./fork", p.read("go.mod"))
}

func TestUndoReturnsToAForkAfterTheGeneratedModuleWasRecreated(t *testing.T) {
	p := newProgram(t, "v3.7.0").withoutCompiling()
	p.useFork("quorum/forked.go", "package quorum\n")
	p.replace()
	p.run("go", "mod", "tidy")
	check(t, os.RemoveAll(p.path(replacement)))
	p.replace()
	expect(t, "the generated module contains the file from the user's fork of etcd's raft", true,
		p.has(replacement+"/quorum/forked.go"))
	p.replace("-undo")
	expectText(t, "v3.7.0 => ./fork", p.read("go.mod"))
	expect(t, "go.mod names raftcore", false, strings.Contains(p.read("go.mod"), "raftcore"))
}

func TestUndoWarnsThatUpgradedDependenciesStayUpgraded(t *testing.T) {
	const note = "keeps any version that the command raised"
	p := newProgram(t, "v3.6.0").withoutCompiling()
	p.replace()
	expect(t, "whether -undo mentions upgraded dependencies before any `go mod tidy`", false,
		strings.Contains(p.replace("-undo"), note))
	for repeats := range 2 {
		expectText(t, "Run `go mod tidy`", p.replace())
		p.run("go", "mod", "tidy")
		for range repeats {
			p.replace()
		}
		expectText(t, note, p.replace("-undo"))
	}
}

// Many repositories have .gitignore patterns that match files of the generated module.
func TestGitignorePatternsDoNotExcludeFilesOfTheGeneratedModule(t *testing.T) {
	p := newProgram(t, "v3.7.0").withoutCompiling()
	p.write(".gitignore", "*.a\nlib/\n*.pb.go\n*.json\n")
	p.replace()
	p.run("go", "mod", "vendor")
	p.run("git", "init", "--quiet")
	expectText(t, "libraftcore_", p.run("git", "ls-files", "--others", "--exclude-standard"))
	expect(t, "ignored files", "", p.run("git", "ls-files", "--others", "--ignored",
		"--exclude-standard", replacement, "vendor/"+upstream))
}

func TestOutputPathWithASpaceIsRefusedInAVendoredProject(t *testing.T) {
	p := newProgram(t, "v3.7.0").withoutCompiling()
	p.run("go", "mod", "vendor")
	p.expectRefusal("has a space", replacer, "-o", "third party/raft")
}

const importsRaft = "package broken\n\nimport _ \"" + upstream + "\"\n"

func TestPackagesThatDoNotImportRaftAreNotCompiled(t *testing.T) {
	p := newProgram(t, "v3.7.0")
	p.write("broken/broken.go", "package broken\n\nvar _ = missing\n")
	p.write("indirect/indirect.go", mainGo+"\nvar _ = missing\n")
	p.replace()
	p.expectToRunOn("raftcore")
}

func TestADependencyThatImportsRaftIsCompiled(t *testing.T) {
	p := newProgram(t, "v3.7.0")
	p.write("library/library.go", libraryGo+"\nvar _ = raft.Missing\n")
	said, err := p.command(replacer).CombinedOutput()
	expect(t, "it fails", true, err != nil)
	expectText(t, "undefined: raft.Missing", string(said))
}

func TestAProjectThatFailsToBuildWithRaftcoreStaysUnchanged(t *testing.T) {
	for _, isVendored := range []bool{false, true} {
		p := newProgram(t, "v3.7.0")
		p.write("broken/broken.go", importsRaft+"\nvar _ = missing\n")
		if isVendored {
			p.run("go", "mod", "vendor")
			p.write("vendor/edited.txt", "by hand")
		}
		before := p.digests()
		said, err := p.command(replacer).CombinedOutput()
		expect(t, "it fails", true, err != nil)
		expectText(t, "undefined: missing", string(said))
		p.expectFiles(before)
	}
}

func TestEachKindOfCompileErrorIsShownAndChangesNoFiles(t *testing.T) {
	for want, text := range map[string]string{
		"undefined: inMain":    "package main\n\nfunc main() { inMain() }\n",
		"undefined: inLibrary": "package broken\n\nimport _ \"example.com/library/broken\"\n",
		"none is not in std":   "package broken\n\nimport _ \"example.com/library/imports\"\n",
		"undefined: tagged":    "//go:build extra\n\npackage broken\n\nvar _ = tagged\n",
		"#error in C":          "package broken\n\n// #error in C\nimport \"C\"\n",
	} {
		p := newProgram(t, "v3.7.0").with("GOFLAGS=-buildvcs=false -tags=extra")
		p.write("library/broken/broken.go", "package broken\n\nvar _ = inLibrary\n")
		p.write("library/imports/imports.go", "package imports\n\nimport _ \"none\"\n")
		p.write("broken/broken.go", text)
		clause := regexp.MustCompile(`package \w+`).FindString(text)
		p.write("broken/raft.go", strings.Replace(importsRaft, "package broken", clause, 1))
		before := p.digests()
		said, err := p.command(replacer).CombinedOutput()
		expect(t, want+": it fails", true, err != nil)
		expectText(t, want, string(said))
		expect(t, "it lists a correct package", false,
			strings.Contains(string(said), "example.com/program\n"))
		p.expectFiles(before)
	}
}
