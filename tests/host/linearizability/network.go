package main

import (
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"
)

// The first frame of a connection has the sender's number here.
const senderOffset = 29

// network is what the members reach each other by: a relay in front of each.
type network struct {
	mu  sync.Mutex
	cut map[[2]int]bool // between the lower and the higher number
	all map[net.Conn][2]int
}

func link(one, other int) [2]int { return [2]int{min(one, other), max(one, other)} }

// change cuts a link or repairs it. What is under way on it is lost.
func (n *network) change(between [2]int, isCut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[between] = isCut
	for connection, link := range n.all {
		if link == between {
			_ = connection.Close()
		}
	}
}

func (n *network) add(connection net.Conn, between [2]int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut[between] {
		return false
	}
	n.all[connection] = between
	return true
}

func (n *network) remove(connection net.Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.all, connection)
}

// serve passes on what comes for a member, until the test ends.
func (n *network) serve(listener net.Listener, to int, address string) {
	for {
		caller, err := listener.Accept()
		if err != nil {
			return
		}
		go n.connect(caller, to, address)
	}
}

func (n *network) connect(caller net.Conn, to int, address string) {
	defer func() { _ = caller.Close() }()
	head := make([]byte, senderOffset+8)
	_ = caller.SetReadDeadline(time.Now().Add(5 * time.Second))
	if _, err := io.ReadFull(caller, head); err != nil {
		return
	}
	_ = caller.SetReadDeadline(time.Time{})
	from := int(binary.LittleEndian.Uint64(head[senderOffset:]))
	if !n.add(caller, link(from, to)) {
		return
	}
	defer n.remove(caller)
	target, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer func() { _ = target.Close() }()
	if _, err := target.Write(head); err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(caller, target)
		_ = caller.Close()
	}()
	_, _ = io.Copy(target, caller)
}
