package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/raftcore/raftcore/tests/support/go/processes"
)

const members = 3

// system describes how to start a service's node and send requests to it.
type system struct {
	command       func(root string) []string
	flags         func(n *node, all []*node) []string
	connect       func(n *node) client
	readsLinearly bool
}

func commandOf(words ...string) func(string) []string {
	return func(root string) []string {
		out := make([]string, len(words))
		for i, word := range words {
			out[i] = filepath.Join(root, word)
		}
		return out
	}
}

func joined(all []*node, separator string, form func(*node) string) string {
	var parts []string
	for _, n := range all {
		parts = append(parts, form(n))
	}
	return strings.Join(parts, separator)
}

func ours(words ...string) *system {
	return &system{
		command: commandOf(words...),
		flags: func(n *node, all []*node) []string {
			founders := joined(all, ",", func(m *node) string {
				return fmt.Sprintf("%d=%s", m.id, m.peer)
			})
			return []string{"--id", strconv.Itoa(n.id), "--cluster", founders, "--listen", n.url,
				"--data", n.folder}
		},
		connect:       func(n *node) client { return newHTTPClient(n.url, false) },
		readsLinearly: true,
	}
}

// etcd's raftexample acknowledges a write before committing it, so an acknowledged write may be
// lost. Its reads are local. The benchmark therefore counts a write only once it can be read back
// from the same node.
var raftexample = &system{
	command: commandOf("target/bench/services/raftexample"),
	flags: func(n *node, all []*node) []string {
		_, port, _ := strings.Cut(strings.TrimPrefix(n.url, "http://"), ":")
		return []string{"--id", strconv.Itoa(n.id), "--port", port,
			"--cluster", joined(all, ",", func(m *node) string { return m.peer })}
	},
	connect: func(n *node) client { return newHTTPClient(n.url, true) },
}

var etcd = &system{
	command: commandOf("target/bench/services/etcd"),
	flags: func(n *node, all []*node) []string {
		founders := joined(all, ",", func(m *node) string {
			return fmt.Sprintf("n%d=%s", m.id, m.peer)
		})
		return []string{"--name", fmt.Sprintf("n%d", n.id), "--data-dir", n.folder,
			"--listen-peer-urls", n.peer, "--initial-advertise-peer-urls", n.peer,
			"--listen-client-urls", n.url, "--advertise-client-urls", n.url,
			"--initial-cluster", founders, "--log-level", "error"}
	},
	connect:       newEtcdClient,
	readsLinearly: true,
}

const (
	kvC      = "target/kv-c/kv-c"
	kvGo     = "target/kv-go/kv-go"
	python   = "target/python-env/bin/python"
	kvPython = "examples/core/kv-python/main.py"
)

// systemOf returns the service to benchmark for a name such as "kv-go" or "etcd".
func systemOf(name string) (*system, error) {
	switch name {
	case "kv-c":
		return ours(kvC), nil
	case "kv-go":
		return ours(kvGo), nil
	case "kv-python":
		return ours(python, kvPython), nil
	case "raftexample":
		return raftexample, nil
	case "etcd":
		return etcd, nil
	}
	return nil, fmt.Errorf("no system %q", name)
}

type node struct {
	processes.Process
	id        int
	url, peer string
	folder    string
}

type cluster struct {
	system *system
	nodes  []*node
	folder string
}

func startCluster(name, root, folder string) (*cluster, error) {
	s, err := systemOf(name)
	if err != nil {
		return nil, err
	}
	c := &cluster{system: s, folder: folder}
	for number := range members {
		n := &node{id: number + 1, url: processes.FreeURL(), peer: processes.FreeURL()}
		n.folder = filepath.Join(folder, fmt.Sprintf("node%d", n.id))
		n.Log = n.folder + ".log"
		c.nodes = append(c.nodes, n)
	}
	for _, n := range c.nodes {
		words := append(s.command(root), s.flags(n, c.nodes)...)
		process := exec.Command(words[0], words[1:]...)
		process.Dir = folder
		if err := n.Start(process); err != nil {
			c.stop()
			return nil, err
		}
	}
	return c, nil
}

// waitUntilReady waits until each node accepts a write.
func (c *cluster) waitUntilReady() (err error) {
	for _, n := range c.nodes {
		processes.Await(func() bool {
			k := c.system.connect(n)
			defer k.close()
			err = k.write(fmt.Sprintf("ready-%d", n.id), "yes")
			return err == nil || !n.IsRunning()
		})
		if err != nil {
			return fmt.Errorf("the cluster does not accept writes: %w", err)
		}
	}
	return nil
}

// cpu returns the user and system time of all nodes' processes so far.
func (c *cluster) cpu() (time.Duration, error) {
	const perTick = 10 * time.Millisecond // USER_HZ is 100 on Linux
	var sum time.Duration
	for _, n := range c.nodes {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.Pid()))
		if err != nil {
			return 0, err
		}
		fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
		for _, field := range fields[11:13] {
			ticks, err := strconv.ParseInt(field, 10, 64)
			if err != nil {
				return 0, err
			}
			sum += time.Duration(ticks) * perTick
		}
	}
	return sum, nil
}

func (c *cluster) logs() string { return joined(c.nodes, "\n", (*node).Tail) }

func (c *cluster) stop() {
	for _, n := range c.nodes {
		n.Kill()
	}
}
