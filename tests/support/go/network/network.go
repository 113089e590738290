// Package network puts a TCP proxy in front of each member of a test cluster, so that a test can
// cut, block and slow down the links between members.
package network

import (
	"bytes"
	"io"
	"net"
	"sync"
	"time"
)

// Direction is one of the two directions in which data flows on a link's connections.
type Direction int

const (
	There Direction = iota // from the sender of Raft messages to their receiver
	Back                   // the opposite direction on the same connection
)

// Link holds the faults on the connections from one member to another. It counts the active faults,
// so that ending one does not end another that overlaps it.
type Link struct {
	mu      sync.Mutex
	cuts    int
	blocked [2]int
	delay   time.Duration
	changed chan struct{} // closed whenever the link's state changes
	open    map[*pair]bool
}

// pair is a proxied connection: the socket of the message sender, and the socket of the receiver.
type pair struct {
	ends [2]net.Conn
	done chan struct{}
	once sync.Once
}

func (p *pair) close() {
	p.once.Do(func() {
		close(p.done)
		_ = p.ends[0].Close()
		_ = p.ends[1].Close()
	})
}

// Network holds the links between all pairs of members.
type Network struct {
	// Identify reads the start of a connection and returns the member that opened it (the caller).
	// receives is true if the caller opened the connection to receive Raft messages rather than to
	// send them. Such a connection belongs to the link from the other member to the caller.
	Identify func(io.Reader) (caller uint64, receives bool, err error)

	mu    sync.Mutex
	links map[[2]uint64]*Link
}

// Link returns the link on which one member sends to another.
func (n *Network) Link(from, to uint64) *Link {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.links == nil {
		n.links = map[[2]uint64]*Link{}
	}
	l := n.links[[2]uint64{from, to}]
	if l == nil {
		l = &Link{changed: make(chan struct{}), open: map[*pair]bool{}}
		n.links[[2]uint64{from, to}] = l
	}
	return l
}

func (l *Link) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *Link) closeAll() {
	for p := range l.open {
		p.close()
	}
}

// Cut closes the link's connections, and keeps closing new ones until the returned function is
// called.
func (l *Link) Cut() func() {
	l.change(func() { l.cuts++; l.closeAll() })
	return func() { l.change(func() { l.cuts-- }) }
}

// Block holds back the traffic in one direction until the returned function is called. That call
// releases the held data, which arrives late. If lose is set, the call closes the link's
// connections instead.
func (l *Link) Block(d Direction, lose bool) func() {
	l.change(func() { l.blocked[d]++ })
	return func() {
		l.change(func() {
			l.blocked[d]--
			if lose {
				l.closeAll()
			}
		})
	}
}

// Slow delays everything in both directions, until the function that it returns is called.
func (l *Link) Slow(by time.Duration) func() {
	l.change(func() { l.delay += by })
	return func() { l.change(func() { l.delay -= by }) }
}

// pass waits until data may be forwarded. It returns false if the connection is closed first.
func (l *Link) pass(p *pair, d Direction) bool {
	for {
		l.mu.Lock()
		isFree, changed := l.blocked[d] == 0, l.changed
		l.mu.Unlock()
		if isFree {
			return true
		}
		select {
		case <-changed:
		case <-p.done:
			return false
		}
	}
}

type chunk struct {
	data []byte
	due  time.Time
}

// carry copies bytes from one socket of a proxied connection to the other, applying the link's
// delay.
func (l *Link) carry(p *pair, d Direction, first []byte) {
	defer p.close()
	chunks := make(chan chunk, 64)
	go func() {
		defer close(chunks)
		data := first
		var err error
		for err == nil {
			l.mu.Lock()
			due := time.Now().Add(l.delay)
			l.mu.Unlock()
			select {
			case chunks <- chunk{data, due}:
			case <-p.done:
				return
			}
			buffer := make([]byte, 32<<10)
			var n int
			n, err = p.ends[d].Read(buffer)
			data = buffer[:n]
		}
	}()
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		if !l.pass(p, d) {
			return
		}
		if _, err := p.ends[1-d].Write(c.data); err != nil {
			return
		}
	}
}

// Proxy returns a listener that forwards connections to a member's real address until it is closed.
// The other members must use the listener's address to reach that member.
func (n *Network) Proxy(member uint64, address string) (net.Listener, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	go func() {
		for caller, err := listener.Accept(); err == nil; caller, err = listener.Accept() {
			go n.connect(caller, member, address)
		}
	}()
	return listener, nil
}

func (n *Network) connect(caller net.Conn, to uint64, address string) {
	defer caller.Close()
	var head bytes.Buffer
	from, receives, err := n.Identify(io.TeeReader(caller, &head))
	if err != nil {
		return
	}
	member, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	l, asks, answers := n.Link(from, to), There, Back
	if receives {
		l, asks, answers = n.Link(to, from), Back, There
	}
	p := &pair{done: make(chan struct{})}
	p.ends[asks], p.ends[answers] = caller, member
	l.change(func() {
		l.open[p] = true
		if l.cuts > 0 {
			p.close()
		}
	})
	go l.carry(p, answers, nil)
	l.carry(p, asks, head.Bytes())
	l.change(func() { delete(l.open, p) })
}
