package raft

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"sort"
	"strings"
	"testing"
)

const (
	ourPath      = "github.com/raftcore/raftcore/bindings/go"
	upstreamPath = "go.etcd.io/raft/v3"
)

// TestAPIDiffersAsTheGuideSays compares this package's exported symbols with those of etcd's raft,
// and checks that the user guide lists exactly the differences.
func TestAPIDiffersAsTheGuideSays(t *testing.T) {
	ours, theirs := load(t)
	found := differences(ours, theirs)
	page, err := os.ReadFile("../../docs/src/coming-from-etcd-raft.md")
	must(t, err)
	var listed []string
	_, added, _ := strings.Cut(string(page), "## What the Go package adds")
	added, _, _ = strings.Cut(added, "\n## ")
	for _, m := range regexp.MustCompile("`([A-Z][^`]*)`").FindAllStringSubmatch(added, -1) {
		listed = append(listed, "+ "+m[1])
	}
	sort.Strings(listed)
	for _, d := range found {
		if !slices.Contains(listed, d) {
			t.Errorf("the user guide does not list this API difference: %s", d)
		}
	}
	for _, d := range listed {
		if !slices.Contains(found, d) {
			t.Errorf("the guide lists a difference that does not exist: %s", d)
		}
	}
	if scope := theirs.Scope().Names(); len(scope) < 50 || theirs.Scope().Lookup("Node") == nil {
		t.Fatalf("failed to load the API of etcd's raft; found only %v", scope)
	}
}

// load reads the types of this package and of etcd's raft from the compiler's export data.
func load(t *testing.T) (ours, theirs *types.Package) {
	t.Helper()
	list := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}",
		".", upstreamPath)
	list.Env, list.Stderr = append(os.Environ(), "GOGC=100"), os.Stderr
	out, err := list.Output()
	must(t, err)
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[path] = file
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser,
		error) {
		return os.Open(exports[path])
	})
	ours, err = from.Import(ourPath)
	must(t, err)
	theirs, err = from.Import(upstreamPath)
	must(t, err)
	return ours, theirs
}

// differences lists the symbols that are added (+), missing (-) and changed (~) relative to etcd's
// raft.
func differences(ours, theirs *types.Package) []string {
	mine, upstream := symbols(ours), symbols(theirs)
	var all []string
	for name, form := range upstream {
		switch mine[name] {
		case form:
		case "":
			all = append(all, "- "+name)
		default:
			all = append(all, fmt.Sprintf("~ %s: %s, upstream %s", name, mine[name], form))
		}
	}
	for name := range mine {
		// If etcd's raft does not have this type at all, list only the type, not its fields and
		// methods.
		owner, _, isPart := strings.Cut(name, ".")
		if upstream[name] == "" && !(isPart && upstream[owner] == "") {
			all = append(all, "+ "+name)
		}
	}
	sort.Strings(all)
	return all
}

// symbols maps every exported name, field and method to its type, as a string.
func symbols(p *types.Package) map[string]string {
	all := map[string]string{}
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		switch o := object.(type) {
		case *types.Const:
			all[name] = fmt.Sprintf("const %s = %s", form(o.Type()), o.Val())
		case *types.TypeName:
			addType(all, name, types.Unalias(o.Type()))
		default:
			all[name] = form(o.Type())
		}
	}
	return all
}

func addType(all map[string]string, name string, t types.Type) {
	switch under := t.Underlying().(type) {
	case *types.Struct:
		all[name] = "struct"
		for field := range under.Fields() {
			if field.Exported() {
				all[name+"."+field.Name()] = form(field.Type())
			}
		}
	case *types.Interface:
		all[name] = "interface"
		for method := range under.Methods() {
			all[name+"."+method.Name()] = form(method.Type())
		}
		return
	default:
		all[name] = form(under)
	}
	methods := types.NewMethodSet(types.NewPointer(t))
	for method := range methods.Methods() {
		if method.Obj().Exported() {
			all[name+"."+method.Obj().Name()+"()"] = form(method.Type())
		}
	}
}

// form formats a type as a string. A type of this package and the type of the same name in etcd's
// raft give the same string.
func form(t types.Type) string {
	signature, ok := t.(*types.Signature)
	if !ok {
		return types.TypeString(t, packageName)
	}
	plain := func(tuple *types.Tuple) *types.Tuple {
		var vars []*types.Var
		for v := range tuple.Variables() {
			vars = append(vars, types.NewVar(token.NoPos, nil, "", v.Type()))
		}
		return types.NewTuple(vars...)
	}
	unnamed := types.NewSignatureType(nil, nil, nil, plain(signature.Params()),
		plain(signature.Results()), signature.Variadic())
	return types.TypeString(unnamed, packageName)
}

func packageName(p *types.Package) string {
	if p.Path() == ourPath || p.Path() == upstreamPath {
		return ""
	}
	return p.Name()
}
