package replace

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const libraryGo = `package library

import "go.etcd.io/raft/v3"

// Elect makes a member the leader of its own group.
func Elect() string {
	storage := raft.NewMemoryStorage()
	node, _ := raft.NewRawNode(&raft.Config{ID: 1, ElectionTick: 10, HeartbeatTick: 1,
		MaxSizePerMsg: 4096, MaxInflightMsgs: 1, Storage: storage})
	node.Bootstrap([]raft.Peer{{ID: 1}})
	for range 5 {
		rd := node.Ready()
		storage.Append(rd.Entries)
		node.Advance(rd)
		node.Campaign()
	}
	return "the member is " + node.Status().RaftState.String()
}
`

const mainGo = `package main

import "example.com/library"

func main() { println(library.Elect()) }
`

// The oldest version of Go that each version of etcd's raft allows.
var oldestGo = map[string]string{"v3.6.0": "1.23", "v3.7.0": "1.26"}

// newProgram creates a Go program that depends on the given version of etcd's raft indirectly,
// through another module.
func newProgram(t *testing.T, version string) project {
	return emptyProject(t, "program "+version).writeProgram(version)
}

func (p project) writeProgram(version string) project {
	goVersion := oldestGo[version]
	p.write("library/go.mod", goMod("example.com/library", goVersion, upstream+" "+version))
	p.write("library/library.go", libraryGo)
	p.write("go.mod", goMod("example.com/program", goVersion, "example.com/library v1.0.0")+
		"\nreplace example.com/library v1.0.0 => ./library\n")
	p.write("main.go", mainGo)
	p.run("go", "mod", "tidy")
	return p
}

func eachVersion(t *testing.T, test func(t *testing.T, p project)) {
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			test(t, newProgram(t, version))
		})
	}
}

func (p project) expectToRunOn(implementation string, flags ...string) {
	p.t.Helper()
	binary := filepath.Join(p.t.TempDir(), "program")
	p.run("go", append([]string{"build", "-ldflags=-w", "-o", binary}, flags...)...)
	expectText(p.t, "the member is StateLeader", p.run(binary))
	expect(p.t, "the program's Raft", implementation, implementations(binary))
	// Check with `go version -m`, as the guide recommends, which library the binary contains.
	expect(p.t, "`go version -m` lists the generated module", implementation == "raftcore",
		strings.Contains(p.run("go", "version", "-m", binary), "=>\t./"+replacement))
}

// expectRefusal runs a command that must fail with a one-sentence error and change no file.
func (p project) expectRefusal(sentence, command string, args ...string) {
	p.t.Helper()
	before := p.digests()
	said, err := p.command(command, args...).CombinedOutput()
	expect(p.t, "it fails", true, err != nil)
	var lines []string
	for line := range strings.Lines(string(said)) {
		if !strings.HasPrefix(line, "go: downloading") {
			lines = append(lines, line)
		}
	}
	expectText(p.t, "raftcore-replace: ", string(said))
	expectText(p.t, sentence, string(said))
	expect(p.t, "lines of "+string(said), 1, len(lines))
	p.expectFiles(before)
}

func TestReplaceIsIdempotentAndUndoRestoresTheProject(t *testing.T) {
	eachVersion(t, func(t *testing.T, p project) {
		original := p.digests()
		p.run(script(builtClone))
		p.expectToRunOn("raftcore")
		replaced := p.digests()
		p.replace()
		p.expectFiles(replaced)
		p.replace("-undo")
		p.expectFiles(original)
		p.expectToRunOn("upstream")
		expectText(t, "nothing to undo", p.replace("-undo"))
	})
}

func TestAProjectWithAGoPluginIsReplaced(t *testing.T) {
	p := newProgram(t, "v3.7.0")
	// A plugin is a package main without a function main, so it cannot be linked as a program.
	p.write("plugin/plugin.go", strings.Replace(libraryGo, "package library", "package main", 1))
	p.write("tests/only_test.go", "package tests\n")
	p.replace()
	p.expectToRunOn("raftcore")
}

func TestProgressGoesToStandardErrorBeforeEachSlowStep(t *testing.T) {
	p := newProgram(t, "v3.7.0")
	p.run("go", "mod", "vendor")
	steps := p.path("steps.txt")
	cmd := p.insteadOfCompiling("echo compiler >>'" + steps + "'").command(replacer)
	file := must(os.OpenFile(steps, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o666))
	defer file.Close()
	cmd.Stderr = file
	result := string(must(cmd.Output()))
	expect(t, "the steps", `Compiling the replacement...
compiler
Resolving the project's dependencies...
Vendoring...
Compiling the packages that import raft...
compiler
`, p.read("steps.txt"))
	expect(t, "the result comes first in "+result, true, strings.HasPrefix(result, upstream))
}

func TestUndoKeepsManualEditsToGoMod(t *testing.T) {
	eachVersion(t, func(t *testing.T, p project) {
		p.replace()
		p.run("go", "mod", "tidy")
		p.write("go.mod", p.read("go.mod")+"\n// an edit\n")
		p.replace()
		p.expectToRunOn("raftcore")
		p.run("go", "mod", "tidy")
		p.replace("-undo")
		p.expectToRunOn("upstream")
		expectText(t, "// an edit", p.read("go.mod"))
	})
}

func TestVendoringWorksBeforeAndAfterTheReplacement(t *testing.T) {
	eachVersion(t, func(t *testing.T, p project) {
		p.run("go", "mod", "vendor")
		original := p.digests()
		p.replace()
		// The build must need only the vendor folder, so move the generated module away.
		check(t, os.Rename(p.path(replacement), p.path("aside")))
		p.with("GOPROXY=off").expectToRunOn("raftcore", "-mod=vendor")
		check(t, os.Rename(p.path("aside"), p.path(replacement)))
		p.with("GOFLAGS=-mod=vendor -buildvcs=false").replace("-undo")
		p.expectFiles(original)
	})
}

func TestReplacingInAWorkspaceChangesGoWorkButNotGoMod(t *testing.T) {
	eachVersion(t, func(t *testing.T, p project) {
		p = p.with("GOWORK=")
		p.run("go", "work", "init", ".", "library")
		// Set the Go version in go.work to that of the test program. With etcd's raft 3.6, this is
		// older than the Go version of the generated replacement module.
		p.run("go", "work", "edit", "-go="+strings.TrimSpace(p.run("go", "list", "-m", "-f",
			"{{.GoVersion}}", "example.com/program")))
		p.run("go", "work", "vendor")
		original, module := p.digests(), p.read("go.mod")
		p.in("library").replace()
		expect(t, "go.mod", module, p.read("go.mod"))
		p.expectToRunOn("raftcore")
		p.expectToRunOn("raftcore", "-mod=readonly")
		p.replace("-undo")
		p.expectFiles(original)
	})
}

func TestARerunCanMoveOrRecreateTheGeneratedModule(t *testing.T) {
	p := newProgram(t, "v3.7.0")
	p.replace()
	check(t, os.RemoveAll(p.path(replacement)))
	p.replace()
	p.expectToRunOn("raftcore")
	p.expectRefusal("is inside the generated replacement", replacer, "-o", replacement+"/inner")
	p = p.withoutCompiling()
	p.replace("-o", "third party/raft")
	p.replace()
	expectText(t, `=> "./third party/raft"`, p.read("go.mod"))
	expect(t, "the previous replacement folder still exists", false, p.has(replacement))
	check(t, os.RemoveAll(p.path("third party")))
	p.expectRefusal("is missing: if this command wrote it, name it with -o", replacer)
	p.replace("-o", "third party/raft")
}

func TestRerunAfterUpgradingEtcdRaftReplacesTheNewVersion(t *testing.T) {
	// The test program starts on etcd's raft 3.6, but is compiled only after the upgrade to 3.7. So
	// use the project folder of the other 3.7 tests, to reuse Go's build cache.
	p := emptyProject(t, "program v3.7.0").writeProgram("v3.6.0")
	p.withoutCompiling().replace()
	p.run("go", "get", upstream+"@v3.7.0")
	expectText(t, "v3.7.0 is replaced", p.replace())
	p.expectToRunOn("raftcore")
}

// useFork makes the program use a copy of etcd's raft with an extra file.
func (p project) useFork(file, text string) {
	p.in("fork").copyFrom(strings.TrimSpace(p.run("go", "list", "-m", "-f", "{{.Dir}}", upstream)))
	p.write("fork/"+file, text)
	p.run("go", "mod", "edit", "-replace", upstream+"@v3.7.0=./fork")
}

func TestTheCommandGeneratesItsModuleFromAnExistingForkOfRaft(t *testing.T) {
	p := newProgram(t, "v3.7.0").withoutCompiling()
	p.useFork("quorum/forked.go", "package quorum\n\nconst Forked = true\n")
	expectText(t, "overrides your own replacement", p.replace())
	expectText(t, "Forked", p.read(replacement+"/quorum/forked.go"))
	p.write("go.mod", p.read("go.mod")+"\n// an edit\n")
	p.replace("-undo")
	expectText(t, "v3.7.0 => ./fork", p.read("go.mod"))
	p = p.with("GOWORK=")
	p.run("go", "work", "init", ".")
	expectText(t, "overrides your own replacement, ./fork", p.replace())
}

func TestNoFileChangesIfTheGeneratedModuleDoesNotCompile(t *testing.T) {
	p := newProgram(t, "v3.7.0")
	p.useFork("quorum/forked.go", "package quorum\n")
	p.withoutCompiling().replace()
	p.write("fork/quorum/forked.go", "package quorum\n\nconst Forked = missing\n")
	before := p.digests()
	said, err := p.command(replacer).CombinedOutput()
	expect(t, "it fails", true, err != nil)
	expectText(t, "undefined: missing", string(said))
	p.expectFiles(before)
}

func TestUnsupportedSetupsFailWithoutChangingFiles(t *testing.T) {
	p := newProgram(t, "v3.7.0")
	p.with("CC=no-such-compiler").expectRefusal("C compiler no-such-compiler is missing",
		replacer)
	p.with("CGO_ENABLED=0").expectRefusal("set CGO_ENABLED=1", replacer)
	p.expectRefusal("has other files", replacer, "-o", "library")
	p.expectRefusal("has other files", replacer, "-o", ".")
	p.expectRefusal("is in the vendor folder", replacer, "-o", "vendor/raft")
	p.expectRefusal("the character (, which cgo refuses", replacer, "-o", "raft (new)")
	p.write("other.mod", p.read("go.mod"))
	p.with("GOFLAGS=-modfile=other.mod").expectRefusal("remove -modfile from GOFLAGS", replacer)

	other := project{t: t, folder: t.TempDir()}
	other.expectRefusal("in no Go module", replacer)
	other.write("go.mod", "module example.com/other\n\ngo 1.26\n")
	other.expectRefusal("does not require "+upstream, replacer)
	other.write("go.mod", goMod("example.com/other", "1.26", "go.etcd.io/etcd/raft/v3 v3.5.21"))
	other.expectRefusal("uses go.etcd.io/etcd/raft/v3 v3.5.21, but raftcore replaces only",
		replacer)
	other.write("go.mod", goMod("example.com/other", "1.26", upstream+" v3.6.0-alpha.0"))
	other.expectRefusal("v3.6.0-alpha.0, an alpha version whose API differs", replacer)
}

func TestTheCommandNeedsABuiltOrInstalledLibrary(t *testing.T) {
	clone := emptyProject(t, "clone")
	clone.run("mkdir", "bindings")
	clone.run("cp", "-R", filepath.Join(root, "bindings/go"), "bindings")
	// Set a dummy CGO_CPPFLAGS to force a rebuild. Go's build cache depends on CGO_CPPFLAGS, but
	// not on pkg-config's environment variables.
	p := newProgram(t, "v3.7.0").with("PKG_CONFIG_PATH=", "CGO_CPPFLAGS=-DRAFTCORE_INSTALLED",
		"PKG_CONFIG_LIBDIR="+clone.path("prefix/lib/pkgconfig"))
	p.expectRefusal("is missing: run `make lib`", script(clone.folder))
	install := filepath.Join(root, "tools/install")
	clone.with("BUILD="+built, "PREFIX="+clone.path("prefix")).run(install)
	expectText(t, "links the installed libraftcore", p.run(script(clone.folder)))
	p.expectToRunOn("raftcore", "-tags", "raftcore_static")
	p.with("LD_LIBRARY_PATH=" + clone.path("prefix/lib")).expectToRunOn("raftcore")
}

func TestTheReplacementExportsEveryNameThatEtcdRaftExports(t *testing.T) {
	eachVersion(t, func(t *testing.T, p project) {
		p.replace()
		ours := exported(p.path(replacement))
		theirs := exported(p.path(replacement + "/internal/upstream"))
		expect(t, "upstream's RawNode.Step was read", true, theirs["RawNode.Step"])
		for name := range theirs {
			expect(t, name, true, ours[name])
		}
	})
}

// exported returns a package's exported names, with the methods of all types except aliases.
func exported(folder string) map[string]bool {
	names := map[string]bool{}
	for _, path := range must(filepath.Glob(filepath.Join(folder, "*.go"))) {
		if filepath.Base(path) == "state_trace.go" { // This file needs the build tag with_tla.
			continue
		}
		file := must(parser.ParseFile(token.NewFileSet(), path, nil, 0))
		ast.FileExports(file)
		ast.Inspect(file, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.FuncDecl:
				if n.Recv == nil {
					names[n.Name.Name] = true
				} else if star, ok := n.Recv.List[0].Type.(*ast.StarExpr); ok {
					if owner := star.X.(*ast.Ident).Name; owner == "RawNode" ||
						owner == "MemoryStorage" {
						names[owner+"."+n.Name.Name] = true
					}
				}
				return false
			case *ast.TypeSpec:
				names[n.Name.Name] = true
			case *ast.ValueSpec:
				for _, name := range n.Names {
					names[name.Name] = true
				}
			}
			return true
		})
	}
	return names
}
