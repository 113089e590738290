// Streams messages to the other nodes over long-lived responses. GET /stream has an endless
// response, which carries the messages of one node to another. A batch of messages then costs one
// write instead of a request and a response. While there is no stream, messages are sent by POST.

package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log"
	"net/http"
	"sync"
	"time"
)

// A stream counts as broken after silentTicks ticks without a frame; the sender sends a frame on
// every tick. A broken stream is requested again after pauseTicks ticks.
const (
	silentTicks = 20
	pauseTicks  = 5
)

// ---- the sender

// stream is a long-lived HTTP response, through which this node sends its Raft messages to one
// peer.
type stream struct {
	out     http.ResponseWriter
	control *http.ResponseController
	done    chan struct{}
	mu      sync.Mutex
	closed  bool
}

func newStream(w http.ResponseWriter) *stream {
	w.Header().Set("Content-Type", "application/octet-stream")
	return &stream{out: w, control: http.NewResponseController(w), done: make(chan struct{})}
}

// write writes frames. It returns false if the stream is broken.
func (s *stream) write(frames []byte, timeout time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	err := s.control.SetWriteDeadline(time.Now().Add(timeout))
	if err == nil {
		_, err = s.out.Write(frames)
	}
	if err == nil {
		err = s.control.Flush()
	}
	if err != nil {
		s.closed = true
		close(s.done)
	}
	return err == nil
}

// close ends the stream, after waiting for a write that has begun.
func (s *stream) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		close(s.done)
	}
}

// ---- the receiver

// wholeFrames waits for a frame, and returns it with any complete frames that are buffered after
// it.
func wholeFrames(in *bufio.Reader, most uint64) ([]byte, error) {
	head, err := in.Peek(4)
	if err != nil {
		return nil, err
	}
	length := uint64(binary.BigEndian.Uint32(head))
	if length > most {
		return nil, errors.New("a frame is too long")
	}
	end := int(4 + length)
	buffered, _ := in.Peek(in.Buffered())
	for end+4 <= len(buffered) {
		next := end + 4 + int(binary.BigEndian.Uint32(buffered[end:]))
		if next > len(buffered) {
			break
		}
		end = next
	}
	frames := make([]byte, end)
	_, err = io.ReadFull(in, frames)
	return frames, err
}

// readStream requests a stream from a peer and passes the received messages to Raft, until the
// stream breaks or is silent for too long. If the peer refuses the request with 403, readStream
// returns the reason.
func (p *peers) readStream(ctx context.Context, from *peer) (refusal string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timeout := silentTicks * p.node.options.tick()
	silence := time.AfterFunc(timeout, cancel)
	defer silence.Stop()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, from.url+"/stream", nil)
	if err != nil {
		return
	}
	p.addHeaders(r, from.id)
	answer, err := p.streams.Do(r)
	if err != nil {
		return
	}
	defer answer.Body.Close()
	p.checkRemoved(answer, from.url)
	if answer.StatusCode == http.StatusForbidden {
		return firstLine(answer.Body)
	}
	if answer.StatusCode != http.StatusOK {
		return
	}
	in := bufio.NewReaderSize(answer.Body, 64<<10)
	for {
		frames, err := wholeFrames(in, p.node.options.maxPeerBody)
		if err != nil || !p.node.onFrames(from.id, frames) {
			return
		}
		silence.Reset(timeout)
	}
}

// keepReading reads a peer's message stream, and reopens the stream whenever it breaks.
func (p *peers) keepReading(ctx context.Context, from *peer) {
	isForbidden := false
	for {
		refusal := p.readStream(ctx, from)
		// Log the reason when the peer starts refusing stream requests. A refused POST would log
		// the same reason, but this node may never send a POST to this peer.
		if refusal != "" && !isForbidden {
			log.Printf("peer %d at %s: refuses a stream: %s", from.id, from.url, refusal)
		}
		isForbidden = refusal != ""
		select {
		case <-ctx.Done():
			return
		case <-p.node.stopped:
			return
		case <-time.After(pauseTicks * p.node.options.tick()):
		}
	}
}
