// Sends messages to the other nodes. If a peer has opened a stream to this node, its messages are
// sent on that stream. Other peers get their messages by POST, one request at a time. Messages that
// are queued while a request is in flight are sent together in the next request, so a slow peer
// gets larger batches. A snapshot is sent in a separate request, so that it does not delay other
// messages.

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const (
	messageTimeoutTicks = 2 * electionTicks
	snapshotTimeout     = time.Minute
	unknownSendersMax   = 64
	retireTicks         = 2 * electionTicks
)

// peer is another node, with the queue of messages for it.
type peer struct {
	id     uint64
	url    string
	queue  [][]byte // frames, oldest first
	size   uint64
	isBusy bool    // whether the peer's queue is being sent
	stream *stream // the stream on which this node sends to the peer, or nil
	// Stops reading the peer's stream; nil if the peer is not a member.
	stopReading context.CancelFunc
	isReachable bool
	retireIn    int // ticks until a removed member is deleted; 0 if it was not removed
}

type peers struct {
	node          *node
	posts         *http.Client
	streams       *http.Client // each stream has a connection of its own
	snapshotsSent atomic.Uint64

	mu   sync.Mutex
	list map[uint64]*peer
	// The number of non-members that were added as peers because they sent a request. This number
	// is capped, because any process can send requests.
	unknownSenders int
}

func newPeers(n *node) *peers {
	return &peers{
		node: n, list: map[uint64]*peer{},
		posts:   peerClient(&http.Transport{MaxIdleConnsPerHost: 2, IdleConnTimeout: idleTime / 2}),
		streams: peerClient(&http.Transport{DisableKeepAlives: true}),
	}
}

// peerClient makes an HTTP client for requests to peers. The requests contain the cluster's secret,
// so the client ignores proxy settings and does not follow redirects.
func peerClient(transport *http.Transport) *http.Client {
	return &http.Client{
		Transport: transport,
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		},
	}
}

// ---- requests

// reportLost handles a lost message: it drops the peer's queued messages, and reports the peer as
// unreachable. The queued messages would be out of date by the time the peer is reachable again.
func (p *peers) reportLost(to *peer) {
	p.mu.Lock()
	to.queue, to.size = nil, 0
	p.mu.Unlock()
	p.node.do(func() { p.node.reportUnreachable(to.id) })
}

// noteReachable logs when a peer's reachability changes. The argument `why` is the reason for the
// peer being unreachable, or empty if it is reachable. The lock must be held.
func (p *peers) noteReachable(to *peer, why string) {
	if to.isReachable == (why == "") {
		return
	}
	to.isReachable = why == ""
	if to.isReachable {
		why = "answers"
	}
	log.Printf("peer %d at %s: %s", to.id, to.url, why)
}

// checkRemoved stops this node if a peer's response reports that this node was removed from the
// cluster.
func (p *peers) checkRemoved(answer *http.Response, url string) {
	if answer.StatusCode == http.StatusGone &&
		answer.Header.Get("Raft-Cluster") == p.node.options.clusterID {
		p.node.do(func() { p.node.leave(url) })
	}
}

// addHeaders adds the headers of a request to a peer.
func (p *peers) addHeaders(r *http.Request, to uint64) {
	o := p.node.options
	r.Header.Set("Raft-Cluster", o.clusterID)
	r.Header.Set("Raft-From", strconv.FormatUint(o.id, 10))
	r.Header.Set("Raft-To", strconv.FormatUint(to, 10))
	r.Header.Set("Raft-Url", p.node.ownURL)
	if o.secret != "" {
		r.Header.Set("Raft-Secret", o.secret)
	}
}

// post sends frames by POST, and reports whether they were delivered.
func (p *peers) post(to *peer, frames []byte, timeout time.Duration) bool {
	why := "cannot be reached"
	answer, err := p.ask(to, http.MethodPost, "/raft", frames, timeout)
	if err == nil {
		why = ""
		if answer.StatusCode != http.StatusNoContent {
			why = fmt.Sprintf("answers %d: %s", answer.StatusCode, firstLine(answer.Body))
		}
		_ = answer.Body.Close()
		p.checkRemoved(answer, to.url)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.noteReachable(to, why)
	return why == ""
}

// ask sends a request to a peer.
func (p *peers) ask(to *peer, method, path string, body []byte, timeout time.Duration) (
	*http.Response, error,
) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	r, err := http.NewRequestWithContext(ctx, method, to.url+path, bytes.NewReader(body))
	if err != nil {
		cancel()
		return nil, err
	}
	p.addHeaders(r, to.id)
	answer, err := p.posts.Do(r)
	if err != nil {
		cancel()
		return nil, err
	}
	answer.Body = canceller{answer.Body, cancel}
	return answer, nil
}

// canceller is a response body that cancels its request's context on Close.
type canceller struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (c canceller) Close() error {
	defer c.cancel()
	return c.ReadCloser.Close()
}

func firstLine(body io.Reader) string {
	text, _ := io.ReadAll(io.LimitReader(body, 512))
	line, _, _ := strings.Cut(string(text), "\n")
	return strings.TrimSpace(line)
}

// flush sends all queued messages for a peer as one batch, and repeats until the queue is empty.
func (p *peers) flush(to *peer) {
	for {
		p.mu.Lock()
		frames, s := to.queue, to.stream
		to.queue, to.size = nil, 0
		to.isBusy = len(frames) > 0
		p.mu.Unlock()
		if len(frames) == 0 {
			return
		}
		var hasArrived bool
		if body := bytes.Join(frames, nil); s != nil {
			hasArrived = s.write(body, silentTicks*p.node.options.tick())
		} else {
			hasArrived = p.post(to, body, messageTimeoutTicks*p.node.options.tick())
		}
		if !hasArrived {
			p.reportLost(to)
		}
	}
}

// sendSnapshot sends a snapshot message with the contents of the snapshot's file. It sends nothing
// if the snapshot's membership does not include the receiver, because the receiver would ignore
// that snapshot. In that case a newer snapshot is already being created.
func (p *peers) sendSnapshot(to *peer, m *raftpb.Message) {
	hasArrived := false
	if meta := m.GetSnapshot().GetMetadata(); inConfState(meta.GetConfState(), to.id) {
		var frame []byte
		snapshot, err := p.node.store.loadSnapshot(meta)
		if err == nil {
			m.Snapshot = snapshot
			frame, err = frameOf(m)
		}
		hasArrived = err == nil && p.post(to, frame, snapshotTimeout)
	}
	if hasArrived {
		p.snapshotsSent.Add(1)
	}
	p.node.do(func() { p.node.reportSnapshot(to.id, hasArrived) })
}

// frameOf encodes a message with a length prefix.
func frameOf(m *raftpb.Message) ([]byte, error) {
	size := proto.Size(m)
	frame := binary.BigEndian.AppendUint32(make([]byte, 0, 4+size), uint32(size))
	return proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(frame, m)
}

// ---- the table of peers

// forget deletes a peer. The lock must be held.
func (p *peers) forget(old *peer) {
	if old.stopReading != nil {
		old.stopReading()
	}
	if old.stream != nil {
		go old.stream.close()
	}
	old.queue, old.size = nil, 0
	delete(p.list, old.id)
}

// add adds a peer. The lock must be held.
func (p *peers) add(id uint64, url string) *peer {
	p.list[id] = &peer{id: id, url: url, isReachable: true}
	return p.list[id]
}

// learn adds a peer for a sender that is not in this node's member table.
func (p *peers) learn(id uint64, url string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.list[id] != nil || p.unknownSenders == unknownSendersMax {
		return
	}
	p.add(id, url)
	p.unknownSenders++
	log.Printf("learned of node %d at %s", id, url)
}

// follow updates the peer list to match the current membership.
func (p *peers) follow() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, m := range p.node.state.members {
		to := p.list[id]
		if id == p.node.options.id {
			continue
		}
		if m.isRemoved {
			// Keep a removed peer for a while, so that it still gets the last messages and can
			// learn of its removal.
			if to != nil && to.retireIn == 0 {
				to.retireIn = retireTicks
				if to.stopReading != nil {
					to.stopReading()
				}
			}
			continue
		}
		if to != nil && to.url != m.url && m.url != "" {
			p.forget(to)
			to = nil
		}
		if to == nil && m.url != "" {
			to = p.add(id, m.url)
		}
		if to != nil && to.stopReading == nil {
			ctx, stop := context.WithCancel(context.Background())
			to.stopReading = stop
			go p.keepReading(ctx, to)
		}
	}
}

// tick sends an empty frame as a keep-alive on each peer's stream. Otherwise the receiver would
// consider the stream broken.
func (p *peers) tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, to := range p.list {
		if to.stream != nil {
			p.enqueue(to, make([]byte, 4))
		}
		if to.retireIn > 0 {
			if to.retireIn--; to.retireIn == 0 {
				p.forget(to)
			}
		}
	}
}

// setStream sends all messages for a peer on this stream from now on. It closes the peer's previous
// stream.
func (p *peers) setStream(to uint64, s *stream) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	peer := p.list[to]
	if peer == nil {
		return false
	}
	if peer.stream != nil {
		go peer.stream.close()
	}
	peer.stream = s
	return true
}

func (p *peers) onStreamBroken(to uint64, s *stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if peer := p.list[to]; peer != nil && peer.stream == s {
		peer.stream = nil
	}
}

// enqueue adds a frame to the peer's queue. If the queue is full, it drops the oldest messages and
// returns false. The lock must be held.
func (p *peers) enqueue(to *peer, frame []byte) bool {
	hasRoom := true
	to.queue = append(to.queue, frame)
	to.size += uint64(len(frame))
	for to.size > p.node.options.peerQueue && len(to.queue) > 1 {
		to.size -= uint64(len(to.queue[0]))
		to.queue = to.queue[1:]
		hasRoom = false
	}
	if !to.isBusy {
		to.isBusy = true
		go p.flush(to)
	}
	return hasRoom
}

// send queues a message. It must be called in the node's goroutine.
func (p *peers) send(m *raftpb.Message) {
	isSnapshot := m.GetType() == raftpb.MsgSnap
	frame, err := frameOf(m)
	p.mu.Lock()
	to := p.list[m.GetTo()]
	isLost := to == nil || err != nil
	if !isLost {
		if isSnapshot {
			go p.sendSnapshot(to, m)
		} else if !p.enqueue(to, frame) {
			p.noteReachable(to, "reads messages too slowly; the oldest are dropped")
			isLost = true
		}
	}
	p.mu.Unlock()
	if isLost {
		p.node.reportUnreachable(m.GetTo())
		if isSnapshot {
			p.node.reportSnapshot(m.GetTo(), false)
		}
	}
}
