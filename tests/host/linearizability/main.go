// Command hosts tests processes of the host under faults and changes of members, and checks that
// what their clients saw is linearizable: run beside it has the usage.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/raftcore/raftcore/tests/support/go/processes"
	"github.com/raftcore/raftcore/tests/support/go/register"
)

const (
	hosts        = 5
	founders     = 3
	clients      = 8
	roaming      = 2 // of the clients also call hosts that are joining or have lost their disk
	keys         = 4
	operations   = 100 // on one key: then a new one takes its place, so that the checker can decide
	diskBytes    = "12m"
	firstAnswers = 60 * time.Second
)

// cluster is what the faults and the clients share.
type cluster struct {
	members []*member
	network network
	mu      sync.Mutex
	voters  []*member // those that are known to vote; replaced, never changed in place
	history []porcupine.Operation
	counts  map[string]int
	began   time.Time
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

// call asks a member to read a key, or to write a value. It returns whether there was an answer.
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
		// It may take effect at any time, or never.
		operation.Return = int64(time.Hour)
		c.count("unknown")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history = append(c.history, operation)
	return isAnswered
}

// work calls members until the context ends.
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

// fault lets something go wrong for a while.
func (c *cluster) fault(random *rand.Rand) {
	on := c.switchedOn()
	random.Shuffle(len(on), func(i, j int) { on[i], on[j] = on[j], on[i] })
	m := on[0]
	while := time.Duration(200+random.IntN(2000)) * time.Millisecond
	switch random.IntN(5) {
	case 0, 1:
		for _, killed := range on[:1+random.IntN(len(on))] {
			killed.kill()
		}
		c.count("kills")
		time.Sleep(while / 4)
	case 2:
		m.signal(syscall.SIGSTOP)
		time.Sleep(while)
		m.signal(syscall.SIGCONT)
		c.count("stops")
	case 3:
		between := link(m.number, on[1].number)
		c.network.change(between, true)
		time.Sleep(while)
		c.network.change(between, false)
		c.count("cuts")
	case 4:
		m.fill()
		time.Sleep(while)
		m.empty()
		c.count("full disks")
	}
}

// start gives each host a small disk and a relay, and starts the founders.
func (c *cluster) start(binary, directory string, flags []string) error {
	var own [hosts]string
	for place := range hosts {
		relay, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		own[place] = processes.FreeAddress()
		disk := filepath.Join(directory, fmt.Sprint(place+1))
		c.members = append(c.members,
			&member{number: place + 1, address: relay.Addr().String(), disk: disk})
		go c.network.serve(relay, place+1, own[place])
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

// settle waits until every voter answers, and reads every key in use from each.
func (c *cluster) settle() error {
	end := time.Now().Add(firstAnswers)
	c.mu.Lock()
	generation := len(c.history) / (keys * operations)
	c.mu.Unlock()
	for _, m := range c.currentVoters() {
		m.signal(syscall.SIGCONT)
		for key := range keys {
			for !c.call(clients, m, fmt.Sprintf("k%d-%d", generation, key), "") {
				if err := m.ensure(); err != nil {
					return err
				}
				if time.Now().After(end) {
					return fmt.Errorf("member %d does not answer; see %s.log", m.number, m.disk)
				}
			}
		}
	}
	return nil
}

// run lets faults come and clients work for as long as operate takes.
func (c *cluster) run(seed uint64, operate func() error) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var done sync.WaitGroup
	for client := range clients {
		random := rand.New(rand.NewPCG(seed, uint64(client)+1))
		done.Go(func() { c.work(ctx, client, random) })
	}
	var notStarted error
	done.Go(func() {
		random := rand.New(rand.NewPCG(seed, 0))
		for ctx.Err() == nil && notStarted == nil {
			c.fault(random)
			for _, m := range c.members {
				notStarted = errors.Join(notStarted, m.ensure())
			}
			time.Sleep(time.Duration(random.IntN(1000)) * time.Millisecond)
		}
	})
	err := operate()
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
		m.mu.Lock()
		ended = errors.Join(ended, m.err)
		m.mu.Unlock()
	}
	return ended
}

func main() {
	binary := flag.String("member", "", "the program of a member")
	directory := flag.String("dir", "", "where everything is written")
	seed := flag.Uint64("seed", uint64(time.Now().Unix()), "of faults and calls")
	length := flag.Duration("for", 45*time.Second, "how long faults come, at least")
	isPlanted := flag.Bool("planted", false, "members answer reads from their own state: find it")
	flag.Parse()
	c := &cluster{counts: map[string]int{}, began: time.Now()}
	c.network = network{cut: map[[2]int]bool{}, all: map[net.Conn][2]int{}}
	var flags []string
	o := &operator{cluster: c, random: rand.New(rand.NewPCG(*seed, clients+1))}
	operate := func() error { return o.run(*length) }
	if *isPlanted {
		flags = []string{"stale"}
		operate = func() error { time.Sleep(*length); return nil }
	}
	err := c.start(*binary, *directory, flags)
	if err == nil {
		err = c.run(*seed, operate)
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
		fmt.Println("found the planted mistake")
	case *isPlanted:
		fmt.Println("the planted mistake was not found:", err)
		os.Exit(1)
	case err != nil:
		fmt.Println(err)
		os.Exit(1)
	default:
		fmt.Println("linearizable")
	}
}
