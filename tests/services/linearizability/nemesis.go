package main

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raftcore/raftcore/tests/support/go/network"
	"github.com/raftcore/raftcore/tests/support/go/processes"
	"golang.org/x/sys/unix"
)

// A fault describes one failure to inject, and is one line of a schedule file. It gives the fault's
// start time, kind, target nodes, mode and duration. Times are in milliseconds.
//
//	kill      the process is killed, and started again afterwards
//	freeze    the process is paused with SIGSTOP, and resumed with SIGCONT
//	cut       blocks one node's traffic to another, or only the responses (mode "mute")
//	split     the network is partitioned into two sets of nodes
//	isolate   one node is cut off from all others
//	slow      all traffic between two nodes is delayed
//	tick      the node is restarted with ticks at half or double speed
//	full      the node's disk is full
//	fsync     the node's disk syncs fail
//	transfer  a leadership transfer to the node is requested
//	swap      the node is removed, and a new node takes its place
//
// A fault's target is a slot (a node's position in the cluster, from 0) or the current leader. For
// the faults cut, split and isolate, the mode says whether blocked data is delivered late ("hold")
// or dropped ("lose").
type fault struct {
	at     int
	kind   string
	target string
	detail string
	lasts  int
}

const lineForm = "%d %s %s %s %d"

func (f fault) String() string {
	return fmt.Sprintf(lineForm, f.at, f.kind, f.target, f.detail, f.lasts)
}

// schedule lists the faults of a test round, so that the round can be replayed.
type schedule struct {
	seed   uint64
	size   int
	length int // duration of the round, in milliseconds
	faults []fault
}

const headForm = "seed %d nodes %d length %d"

func (s *schedule) write(path string) error {
	lines := []string{fmt.Sprintf(headForm, s.seed, s.size, s.length)}
	for _, f := range s.faults {
		lines = append(lines, f.String())
	}
	return os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}

func readSchedule(path string) (*schedule, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	s := new(schedule)
	for number := 1; lines.Scan(); number++ {
		if number == 1 {
			_, err = fmt.Sscanf(lines.Text(), headForm, &s.seed, &s.size, &s.length)
		} else {
			var f fault
			_, err = fmt.Sscanf(lines.Text(), lineForm, &f.at, &f.kind, &f.target, &f.detail,
				&f.lasts)
			s.faults = append(s.faults, f)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, number, err)
		}
	}
	return s, lines.Err()
}

// The relative frequency of each kind of fault.
var weights = []struct {
	kind   string
	weight int
}{
	{"kill", 16}, {"freeze", 12}, {"cut", 12}, {"split", 8}, {"isolate", 14}, {"slow", 8},
	{"tick", 6}, {"full", 6}, {"fsync", 5}, {"transfer", 8}, {"swap", 6},
}

// draw generates a random fault schedule from a seed. The faults may overlap in time.
func draw(seed uint64, size, length int) *schedule {
	chance := rand.New(rand.NewPCG(seed, 1))
	s := &schedule{seed: seed, size: size, length: length}
	total := 0
	for _, w := range weights {
		total += w.weight
	}
	for at := 400; at < length; at += 100 + chance.IntN(900) {
		drawn, kind := chance.IntN(total), ""
		for _, w := range weights {
			if kind = w.kind; drawn < w.weight {
				break
			}
			drawn -= w.weight
		}
		s.faults = append(s.faults, drawFault(chance, at, kind, size))
	}
	return s
}

func drawFault(chance *rand.Rand, at int, kind string, size int) fault {
	one := chance.IntN(size)
	other := (one + 1 + chance.IntN(size-1)) % size
	pick := func(of ...string) string { return of[chance.IntN(len(of))] }
	f := fault{at: at, kind: kind, target: pick(strconv.Itoa(one), "leader"), detail: "-",
		lasts: 300 + chance.IntN(2200)}
	switch kind {
	case "cut":
		f.target = fmt.Sprintf("%d>%d", one, other)
		f.detail = pick("hold", "lose", "mute")
	case "slow":
		f.target = fmt.Sprintf("%d>%d", one, other)
		f.detail = strconv.Itoa(20 + chance.IntN(300))
	case "split":
		slots := chance.Perm(size)[:1+chance.IntN(size-1)]
		f.target = strings.Trim(strings.Join(strings.Fields(fmt.Sprint(slots)), ","), "[]")
		f.detail = pick("hold", "lose")
	case "isolate":
		f.detail = pick("hold", "lose")
	case "tick":
		f.detail = pick("half", "double")
	case "transfer", "swap":
		f.target = strconv.Itoa(one)
	}
	return f
}

// nemesis injects the faults of a schedule.
type nemesis struct {
	cluster *cluster
	// One lock per node, so that each node has at most one process fault or disk fault at a time.
	busy []sync.Mutex
	swap sync.Mutex

	mu     sync.Mutex
	played map[string]int
}

// play injects the faults of a schedule, and returns when all are over.
func (n *nemesis) play(s *schedule) {
	started := time.Now()
	n.busy = make([]sync.Mutex, s.size)
	var playing sync.WaitGroup
	for _, f := range s.faults {
		time.Sleep(time.Until(started.Add(time.Duration(f.at) * time.Millisecond)))
		playing.Go(func() {
			if n.strike(f, time.Duration(f.lasts)*time.Millisecond) {
				n.mu.Lock()
				n.played[f.kind]++
				n.mu.Unlock()
			}
		})
	}
	playing.Wait()
}

// strike injects a fault. It returns false if the fault cannot be injected: there is no leader to
// target, or the target node already has another fault.
func (n *nemesis) strike(f fault, lasts time.Duration) bool {
	switch f.kind {
	case "cut", "split", "isolate", "slow":
		return n.strikeLinks(f, lasts)
	}
	target := n.find(f.target)
	if target == nil {
		return false
	}
	if f.kind == "transfer" {
		leader := n.cluster.leader()
		if leader == nil {
			return false
		}
		_, _, err := request(http.MethodPut, leader.url+"/_/leader", fmt.Sprint(target.id), nil)
		return err == nil
	}
	if !n.busy[target.slot].TryLock() {
		return false
	}
	defer n.busy[target.slot].Unlock()
	target = n.cluster.at(target.slot)
	switch f.kind {
	case "kill":
		target.Kill()
		time.Sleep(lasts)
		n.start(target)
	case "freeze":
		target.Freeze()
		time.Sleep(lasts)
		target.Thaw()
	case "tick":
		target.Kill()
		target.tick = map[string]time.Duration{"half": 2 * tick, "double": tick / 2}[f.detail]
		n.start(target)
		time.Sleep(lasts)
		target.Kill()
		target.tick = tick
		n.start(target)
	case "full", "fsync":
		n.strikeDisk(target, f.kind, lasts)
	case "swap":
		return n.replace(target)
	}
	return true
}

func (n *nemesis) find(target string) *node {
	if target == "leader" {
		return n.cluster.leader()
	}
	slot, err := strconv.Atoi(target)
	if err != nil || slot < 0 || slot >= len(n.busy) {
		return nil
	}
	return n.cluster.at(slot)
}

func (n *nemesis) start(target *node) {
	if err := n.cluster.start(target); err != nil {
		n.cluster.fail(err)
	}
}

// strikeLinks blocks or delays the traffic from some nodes to others.
func (n *nemesis) strikeLinks(f fault, lasts time.Duration) bool {
	lose := f.detail == "lose"
	var undo []func()
	block := func(from, to *node) {
		undo = append(undo, n.cluster.network.Link(from.id, to.id).Block(network.There, lose))
	}
	var side []*node
	switch from, to, isLink := strings.Cut(f.target, ">"); {
	case isLink:
		one, other := n.find(from), n.find(to)
		if one == nil || other == nil {
			return false
		}
		l := n.cluster.network.Link(one.id, other.id)
		switch by, err := strconv.Atoi(f.detail); {
		case err == nil:
			delay := time.Duration(by) * time.Millisecond
			back := n.cluster.network.Link(other.id, one.id)
			undo = append(undo, l.Slow(delay), back.Slow(delay))
		case f.detail == "mute":
			undo = append(undo, l.Block(network.Back, true))
		default:
			block(one, other)
		}
	default:
		for _, name := range strings.Split(f.target, ",") {
			if found := n.find(name); found != nil {
				side = append(side, found)
			}
		}
	}
	for _, one := range side {
		for _, other := range n.cluster.nodes() {
			if !slices.Contains(side, other) {
				block(one, other)
				block(other, one)
			}
		}
	}
	time.Sleep(lasts)
	for _, f := range undo {
		f()
	}
	return len(undo) > 0
}

// strikeDisk makes a node's disk fail, and restarts the node if it exits on the error. A preloaded
// library injects the fault into libc calls. Go programs do not write through libc, so for them a
// file size limit simulates a full disk.
func (n *nemesis) strikeDisk(target *node, kind string, lasts time.Duration) {
	target.MayEnd(true)
	pid := target.Pid()
	unlimited := &unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
	if err := os.WriteFile(target.diskFile, []byte(kind), 0o644); err != nil {
		n.cluster.fail(err)
	}
	if kind == "full" && isGo(target) {
		small := &unix.Rlimit{Cur: 1, Max: unix.RLIM_INFINITY}
		_ = unix.Prlimit(pid, unix.RLIMIT_FSIZE, small, nil)
	}
	time.Sleep(lasts)
	if err := os.Remove(target.diskFile); err != nil {
		n.cluster.fail(err)
	}
	if kind == "full" && isGo(target) && target.IsRunning() {
		_ = unix.Prlimit(pid, unix.RLIMIT_FSIZE, unlimited, nil)
	}
	if target.isWell(10 * time.Second) {
		target.MayEnd(false)
		return
	}
	target.Kill()
	n.start(target)
}

// isWell waits until a node responds and reports healthy storage again. It returns false on
// timeout, or if the node has exited.
func (n *node) isWell(patience time.Duration) bool {
	end := time.Now().Add(patience)
	for seen := 0; n.IsRunning() && time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if s := n.status(); s != nil && s.Storage.OK {
			seen++
		}
		// require five healthy responses: a node that is about to exit may still send a few
		if seen == 5 {
			return true
		}
	}
	return false
}

func isGo(n *node) bool { return strings.HasSuffix(n.command[0], "kv-go") }

// replace removes a node and adds another one in its slot. Both requests are retried until they
// take effect, while other faults continue.
func (n *nemesis) replace(old *node) bool {
	if !n.swap.TryLock() {
		return false
	}
	defer n.swap.Unlock()
	old.MayEnd(true) // the node exits when it learns of its removal
	fresh, err := n.cluster.newNode(old.slot)
	if err != nil {
		n.cluster.fail(err)
		return false
	}
	fresh.joins = true
	since, known := n.memberSince(old.id)
	removed := known && n.insist(old, http.MethodDelete, old.id, "", func(s *status) bool {
		return s.Applied > since && !isMember(s, old.id)
	})
	added := removed && n.insist(old, http.MethodPost, fresh.id, fresh.peerURL(),
		func(s *status) bool { return isMember(s, fresh.id) })
	if !added {
		n.cluster.fail(fmt.Errorf("node %d could not be replaced by node %d", old.id, fresh.id))
		return false
	}
	old.Kill()
	n.cluster.put(fresh)
	n.start(fresh)
	return true
}

// memberSince returns a log index at which node id was a member. The caller uses it to confirm that
// id was later removed. The absence of id from another node's status is not enough, because a new
// or lagging node may not know of id yet. That node must also have applied the log beyond the
// returned index.
func (n *nemesis) memberSince(id uint64) (index uint64, known bool) {
	known = processes.Await(func() bool {
		for _, s := range n.cluster.statuses() {
			if isMember(s, id) {
				index = s.Applied
				return true
			}
		}
		return false
	})
	return index, known
}

// insist sends a membership change to each node in turn, skipping the node passed as `but`. It
// retries until a node acknowledges the change, or until isDone returns true for a node's status.
func (n *nemesis) insist(but *node, method string, id uint64, body string,
	isDone func(*status) bool,
) bool {
	return processes.Await(func() bool {
		for _, asked := range n.cluster.nodes() {
			if asked == but {
				continue
			}
			response, _, err := request(method, fmt.Sprintf("%s/%d", asked.url, id), body, nil)
			if err == nil && response.StatusCode == http.StatusNoContent {
				return true
			}
			if s := asked.status(); s != nil && isDone(s) {
				return true // this node has applied the change, so it is committed
			}
		}
		return false
	})
}

func isMember(s *status, id uint64) bool {
	for _, m := range s.Members {
		if m.ID == id {
			return true
		}
	}
	return false
}
