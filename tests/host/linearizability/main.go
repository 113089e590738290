// Command linearizability runs host processes under faults and membership changes, and checks that
// the history that their clients saw is linearizable. See README.md.
package main

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/raftcore/raftcore/tests/support/go/network"
	"github.com/raftcore/raftcore/tests/support/go/processes"
	"github.com/raftcore/raftcore/tests/support/go/register"
)

const (
	hosts    = 5
	founders = 3
	clients  = 8
	// number of clients that may call any host, even one that is joining or has lost its disk
	roaming      = 2
	keys         = 4
	operations   = 100 // operations per key; then a new key is used, to keep each history checkable
	diskBytes    = "12m"
	senderOffset = 29 // byte offset of the sender's host id in the first frame of a connection
)

// cluster is the state that the fault injector and the clients share.
type cluster struct {
	members []*member
	network network.Network
	mu      sync.Mutex
	// the members known to be voters; the slice is replaced, never modified in place
	voters  []*member
	history []porcupine.Operation
	counts  map[string]int
	began   time.Time
}

func identify(connection io.Reader) (caller uint64, receives bool, err error) {
	head := make([]byte, senderOffset+8)
	_, err = io.ReadFull(connection, head)
	return binary.LittleEndian.Uint64(head[senderOffset:]), false, err
}

func (c *cluster) now() int64 { return int64(time.Since(c.began)) }

func (c *cluster) count(what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[what]++
}

func (c *cluster) currentVoters() []*member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.voters
}

func (c *cluster) switchedOn() []*member {
	isOff := func(m *member) bool { return !m.isSwitchedOn() }
	return slices.DeleteFunc(slices.Clone(c.members), isOff)
}

func pick(random *rand.Rand, members []*member) *member {
	return members[random.IntN(len(members))]
}

// call asks a member to read a key, or to write a value. It reports whether a response came.
func (c *cluster) call(client int, m *member, key, value string) bool {
	in, line := register.Input{Key: key, IsWrite: value != "", Value: value}, "get "+key
	if in.IsWrite {
		line = "put " + key + " " + value
	}
	sent := c.now()
	answer := m.ask(line)
	operation := porcupine.Operation{ClientId: client, Input: in, Call: sent, Return: c.now()}
	seen, isAnswered := strings.CutPrefix(answer, "ok ")
	operation.Output = register.Output{Value: seen, IsUnknown: !isAnswered}
	switch {
	case isAnswered:
		c.count("answered")
	case answer == "refused" || value == "":
		c.count("refused")
		return false
	default:
		// A write with an unknown outcome may take effect at any time, or never.
		operation.Return = int64(time.Hour)
		c.count("unknown")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history = append(c.history, operation)
	return isAnswered
}

// work is one client: it sends reads and writes to members until the context ends.
func (c *cluster) work(ctx context.Context, client int, random *rand.Rand) {
	for number := 0; ctx.Err() == nil; number++ {
		c.mu.Lock()
		generation := len(c.history) / (keys * operations)
		c.mu.Unlock()
		key := fmt.Sprintf("k%d-%d", generation, random.IntN(keys))
		value := ""
		if random.IntN(2) == 0 {
			value = fmt.Sprintf("%d-%d", client, number)
		}
		targets := c.currentVoters()
		if client < roaming {
			targets = c.switchedOn()
		}
		c.call(client, pick(random, targets), key, value)
		time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
	}
}

// fault injects one temporary fault. The fault's kind and duration depend only on the seed.
func (c *cluster) fault(random *rand.Rand) {
	kind, while := random.IntN(5), time.Duration(200+random.IntN(2000))*time.Millisecond
	on := c.switchedOn()
	random.Shuffle(len(on), func(i, j int) { on[i], on[j] = on[j], on[i] })
	m := on[0]
	switch kind {
	case 0, 1:
		for _, killed := range on[:1+random.IntN(len(on))] {
			killed.kill()
		}
		c.count("kills")
		time.Sleep(while / 4)
	case 2:
		m.Freeze()
		time.Sleep(while)
		m.Thaw()
		c.count("stops")
	case 3:
		one, other := uint64(m.number), uint64(on[1].number)
		repairThere := c.network.Link(one, other).Cut()
		repairBack := c.network.Link(other, one).Cut()
		time.Sleep(while)
		repairThere()
		repairBack()
		c.count("cuts")
	case 4:
		m.fill()
		time.Sleep(while)
		m.empty()
		c.count("full disks")
	}
}

// start gives each host a small file system and a network proxy for injecting faults, and starts
// the initial members.
func (c *cluster) start(binary, directory string, flags []string) error {
	var own [hosts]string
	for place := range hosts {
		own[place] = processes.FreeAddress()
		proxy, err := c.network.Proxy(uint64(place+1), own[place])
		if err != nil {
			return err
		}
		disk := filepath.Join(directory, fmt.Sprint(place+1))
		c.members = append(c.members, &member{Process: processes.Process{Log: disk + ".log"},
			number: place + 1, address: proxy.Addr().String(), disk: disk})
	}
	c.voters = slices.Clone(c.members[:founders])
	for place, m := range c.members {
		if err := os.MkdirAll(m.disk, 0o755); err != nil {
			return err
		}
		mount := exec.Command("mount", "-t", "tmpfs", "-o", "size="+diskBytes, "none", m.disk)
		if output, err := mount.CombinedOutput(); err != nil {
			return fmt.Errorf("mount: %w: %s", err, output)
		}
		m.command = []string{binary, fmt.Sprint(m.number), m.folder(), own[place], m.address}
		for _, founder := range c.voters {
			m.command = append(m.command, founder.address)
		}
		m.command = append(m.command, flags...)
	}
	for _, m := range c.voters {
		if err := m.switchOn(); err != nil {
			return err
		}
	}
	return c.settle()
}

// settle waits until every voter answers, and reads every key in use from each voter.
func (c *cluster) settle() error {
	c.mu.Lock()
	generation := len(c.history) / (keys * operations)
	c.mu.Unlock()
	for _, m := range c.currentVoters() {
		for key := range keys {
			var err error
			if !processes.Await(func() bool {
				err = errors.Join(m.ensure(), m.Err())
				return err != nil || c.call(clients, m, fmt.Sprintf("k%d-%d", generation, key), "")
			}) {
				return fmt.Errorf("member %d does not answer: %s", m.number, m.Tail())
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// run runs the clients while it injects faults. It injects at least the given number of faults, and
// continues until operate has returned.
func (c *cluster) run(seed uint64, faults int, operate func() error) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var done sync.WaitGroup
	for client := range clients {
		random := rand.New(rand.NewPCG(seed, uint64(client)+1))
		done.Go(func() { c.work(ctx, client, random) })
	}
	var err, notStarted error
	var hasOperated atomic.Bool
	done.Go(func() { err = operate(); hasOperated.Store(true) })
	random := rand.New(rand.NewPCG(seed, 0))
	for number := 0; notStarted == nil; number++ {
		if hasOperated.Load() && (number >= faults || err != nil) {
			break
		}
		c.fault(rand.New(rand.NewPCG(seed, random.Uint64())))
		for _, m := range c.members {
			notStarted = errors.Join(notStarted, m.ensure())
		}
		time.Sleep(time.Duration(random.IntN(1000)) * time.Millisecond)
	}
	stop()
	done.Wait()
	if err := errors.Join(notStarted, err); err != nil {
		return err
	}
	if err := c.settle(); err != nil {
		return err
	}
	var ended error
	for _, m := range c.members {
		ended = errors.Join(ended, m.Err())
	}
	return ended
}

func main() {
	binary := flag.String("member", "", "path of the executable that runs one member")
	directory := flag.String("dir", "", "the folder for all output")
	seed := flag.Uint64("seed", 0,
		"seed for faults, operator actions and client calls; 0 means 1, or a new seed with -for")
	faults := flag.Int("faults", 45, "the minimum number of faults")
	count := flag.Int("rounds", 11,
		"the minimum number of rounds; each round performs every kind of operator action once")
	length := flag.Duration("for", 0,
		"keep starting rounds of operator actions until this duration has passed")
	isPlanted := flag.Bool("planted", false,
		"inject a stale-read bug, and expect the test to detect it")
	flag.Parse()
	if *seed == 0 && *length > 0 {
		*seed = uint64(time.Now().Unix())
	}
	*seed = max(*seed, 1)
	c := &cluster{counts: map[string]int{}, began: time.Now()}
	c.network.Identify = identify
	var flags []string
	if *isPlanted {
		flags = []string{"stale"}
	}
	err := c.start(*binary, *directory, flags)
	if err == nil {
		err = c.run(*seed, *faults, func() error { return operate(c, *seed, *count, *length) })
	}
	for _, m := range c.members {
		m.kill()
	}
	if err == nil {
		err = register.Check(c.history, filepath.Join(*directory, "history.html"))
	}
	fmt.Println("seed", *seed, c.counts)
	switch {
	case *isPlanted && errors.Is(err, register.ErrViolation):
		fmt.Println("found the planted bug")
	case *isPlanted:
		fmt.Println("the planted bug was not found:", err)
		os.Exit(1)
	case err != nil:
		fmt.Println(err)
		os.Exit(1)
	default:
		fmt.Println("linearizable")
	}
}
