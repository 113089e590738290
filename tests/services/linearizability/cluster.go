package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raftcore/raftcore/tests/support/go/network"
	"github.com/raftcore/raftcore/tests/support/go/processes"
)

const (
	tick      = 30 * time.Millisecond // tick interval of a node without a clock fault
	answering = time.Second           // a node's timeout for client requests
)

// node is one cluster member: a process and its addresses. The id of a removed node is never
// reused.
type node struct {
	processes.Process
	id       uint64
	slot     int
	command  []string
	url      string // the URL for client requests
	peers    string // the node's real peer address, behind the proxy
	proxy    net.Listener
	data     string
	tick     time.Duration
	joins    bool
	diskFile string // the file that tells the preload library which disk fault to inject
}

// cluster holds the nodes under test in a fixed number of slots. A node that replaces another takes
// over its slot.
type cluster struct {
	directory string
	commands  [][]string
	shim      string
	network   network.Network

	mu     sync.Mutex
	slots  []*node
	all    []*node // every node so far, including replaced ones
	first  string  // the --cluster argument of the initial members
	failed error   // set if a fault could not be injected
}

func newCluster(directory string, commands [][]string, shim string, size int) (*cluster, error) {
	c := &cluster{directory: directory, commands: commands, shim: shim,
		network: network.Network{Identify: identify}}
	secret := fmt.Sprintf("%x\n", rand.Uint64())
	if err := os.WriteFile(filepath.Join(directory, "secret"), []byte(secret), 0o600); err != nil {
		return nil, err
	}
	var members []string
	for slot := range size {
		n, err := c.newNode(slot)
		if err != nil {
			return nil, err
		}
		c.slots = append(c.slots, n)
		members = append(members, fmt.Sprintf("%d=%s", n.id, n.peerURL()))
	}
	c.first = strings.Join(members, ",")
	for _, n := range c.slots {
		if err := c.start(n); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// identify reads the first HTTP request of a connection, and returns the id of the node that opened
// the connection. It sets receives to true if the request is GET /stream. On such a connection, the
// opening node receives Raft messages instead of sending them.
func identify(connection io.Reader) (caller uint64, receives bool, err error) {
	first, err := http.ReadRequest(bufio.NewReader(connection))
	if err != nil {
		return 0, false, err
	}
	caller, err = strconv.ParseUint(first.Header.Get("Raft-From"), 10, 63)
	return caller, first.Method == http.MethodGet && first.RequestURI == "/stream", err
}

// newNode creates a new node for a slot (a position in the cluster), using the service
// implementation assigned to that slot.
func (c *cluster) newNode(slot int) (n *node, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	id := uint64(len(c.all) + 1)
	data := filepath.Join(c.directory, fmt.Sprintf("node%d", id))
	n = &node{
		id: id, slot: slot, command: c.commands[slot%len(c.commands)], tick: tick,
		url: processes.FreeURL(), peers: processes.FreeAddress(),
		data: data, diskFile: data + ".disk", Process: processes.Process{Log: data + ".log"},
	}
	if n.proxy, err = c.network.Proxy(id, n.peers); err != nil {
		return nil, err
	}
	c.all = append(c.all, n)
	return n, nil
}

func (n *node) peerURL() string { return "http://" + n.proxy.Addr().String() }

// start starts a node that is not running.
func (c *cluster) start(n *node) error {
	arguments := append(slices.Clone(n.command[1:]),
		"--id", strconv.FormatUint(n.id, 10), "--listen", n.url, "--data", n.data,
		"--listen-peers", "http://"+n.peers,
		"--tick-ms", strconv.FormatInt(n.tick.Milliseconds(), 10),
		"--timeout-ms", strconv.FormatInt(answering.Milliseconds(), 10),
		"--secret-file", filepath.Join(c.directory, "secret"),
		"--snapshot-entries", "150", "--catch-up-entries", "30")
	if n.joins {
		arguments = append(arguments, "--join", "--cluster",
			fmt.Sprintf("%d=%s", n.id, n.peerURL()))
	} else {
		arguments = append(arguments, "--cluster", c.first)
	}
	process := exec.Command(n.command[0], arguments...)
	process.Env = append(os.Environ(), "LD_PRELOAD="+c.shim, "DISK_ORDERS="+n.diskFile,
		"DISK_BELOW="+n.data)
	if isGo(n) {
		// kv-go bypasses libc, so intercept its system calls
		process.Env = append(process.Env, "DISK_SYSCALLS=1")
	}
	n.MayEnd(false)
	return n.Start(process)
}

func (c *cluster) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = errors.Join(c.failed, err)
}

// err returns the errors of fault injection and of the processes so far.
func (c *cluster) err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.failed
	for _, n := range c.all {
		err = errors.Join(err, n.Err())
	}
	return err
}

// at returns the node that currently occupies a slot (a position in the cluster).
func (c *cluster) at(slot int) *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.slots[slot]
}

func (c *cluster) nodes() []*node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.slots)
}

// put makes n the current node of its slot (its position in the cluster).
func (c *cluster) put(n *node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.slots[n.slot] = n
}

// stop asks all nodes to stop, and returns an error for each node that did not.
func (c *cluster) stop() error {
	problems := make([]error, len(c.nodes()))
	var stopping sync.WaitGroup
	for slot, n := range c.nodes() {
		stopping.Go(func() { problems[slot] = n.Stop() })
	}
	stopping.Wait()
	return errors.Join(problems...)
}

// destroy kills all processes.
func (c *cluster) destroy() {
	for _, n := range c.all {
		_ = n.proxy.Close()
		n.Kill()
	}
}

// A node's response to /_/status.
type status struct {
	ID      uint64 `json:"id"`
	Role    string `json:"role"`
	Term    uint64 `json:"term"`
	Leader  uint64 `json:"leader"`
	Commit  uint64 `json:"commit"`
	Applied uint64 `json:"applied"`
	Members []struct {
		ID uint64 `json:"id"`
	} `json:"members"`
	Storage struct {
		OK bool `json:"ok"`
	} `json:"storage"`
}

// request sends a request once. It returns an error if no complete response came.
func request(method, url, body string, headers map[string]string) (*http.Response, string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answering+500*time.Millisecond)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, "", err
	}
	for name, value := range headers {
		r.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response, string(text), err
}

func (n *node) status() *status {
	response, text, err := request("GET", n.url+"/_/status", "", nil)
	s := new(status)
	if err != nil || response.StatusCode != 200 || json.Unmarshal([]byte(text), s) != nil {
		return nil
	}
	return s
}

// statuses queries all nodes concurrently. It omits nodes that do not respond.
func (c *cluster) statuses() map[*node]*status {
	var mu sync.Mutex
	var asking sync.WaitGroup
	found := map[*node]*status{}
	for _, n := range c.nodes() {
		asking.Go(func() {
			if s := n.status(); s != nil {
				mu.Lock()
				found[n] = s
				mu.Unlock()
			}
		})
	}
	asking.Wait()
	return found
}

// leader is the node that leads in the highest term, or nil.
func (c *cluster) leader() *node {
	var leader *node
	var term uint64
	for n, s := range c.statuses() {
		if s.Role == "leader" && s.Term > term {
			leader, term = n, s.Term
		}
	}
	return leader
}

// settle waits until all nodes follow one leader and have applied what is committed.
func (c *cluster) settle() error {
	var seen map[*node]*status
	if processes.Await(func() bool {
		seen = c.statuses()
		return len(seen) == len(c.nodes()) && agree(seen) || c.err() != nil
	}) {
		return c.err()
	}
	var all []string
	for _, n := range c.nodes() {
		all = append(all, fmt.Sprintf("node %d: %+v\n%s", n.id, seen[n], n.Tail()))
	}
	return fmt.Errorf("the nodes do not converge:\n%s", strings.Join(all, "\n"))
}

func agree(seen map[*node]*status) bool {
	var first *status
	for _, s := range seen {
		if first == nil {
			first = s
		}
		if s.Leader == 0 || s.Leader != first.Leader || s.Term != first.Term ||
			s.Applied != first.Commit || s.Commit != first.Commit || len(s.Members) != len(seen) {
			return false
		}
	}
	return true
}
