// Requests from the other nodes: POST /raft, GET /stream, GET /status. The input is untrusted: the
// headers are checked first, then the frames, and the library checks the messages.

package main

import (
	"crypto/subtle"
	"net/http"
	"strconv"

	"github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

type sender struct {
	id       uint64
	url      string
	isMember bool
}

func headerID(r *http.Request, name string) uint64 {
	id, err := strconv.ParseUint(r.Header.Get(name), 10, 63)
	if err != nil {
		return 0
	}
	return id
}

// hasSecret reports whether a request has the cluster's secret. It compares in constant time.
func hasSecret(secret string, r *http.Request) bool {
	return secret == "" ||
		subtle.ConstantTimeCompare([]byte(r.Header.Get("Raft-Secret")), []byte(secret)) == 1
}

// admitMember refuses a sender that was removed or has a different URL in the member table, and
// sets s.isMember. It must be called in the node's goroutine.
func (n *node) admitMember(s *sender) *refusal {
	m, known := n.state.members[s.id]
	s.isMember = known && !m.isRemoved
	switch {
	case m.isRemoved:
		return refuse(410, "node %d was removed from the cluster", s.id)
	case m.url != "" && m.url != s.url:
		return refuse(403, "node %d is at %s: is another node running with the same id?", s.id,
			m.url)
	}
	return nil
}

// admit returns the sender of a request, or why it is refused.
func (n *node) admit(r *http.Request) (s sender, refused *refusal) {
	o, cluster, to := n.options, r.Header.Get("Raft-Cluster"), headerID(r, "Raft-To")
	s.id, s.url = headerID(r, "Raft-From"), r.Header.Get("Raft-Url")
	switch {
	case cluster == "":
		return s, refuse(400, "the header Raft-Cluster is missing")
	case cluster != o.clusterID:
		return s, refuse(403, "this is cluster '%s', not '%.64s'", o.clusterID, cluster)
	case s.id == 0 || to == 0:
		return s, refuse(400, "the headers Raft-From and Raft-To must be node ids")
	case !isURL(s.url):
		return s, refuse(400, "the header Raft-Url must be the sender's URL")
	case to != o.id:
		return s, refuse(421, "this is node %d, not %d", o.id, to)
	case s.id == o.id:
		return s, refuse(403, "node %d is the receiver too: two nodes have the same id", s.id)
	}
	if !n.now(func() { refused = n.admitMember(&s) }) {
		return s, refuse(503, stopping)
	}
	return s, refused
}

// isFromLeaderOrCandidate reports whether leaders or candidates send this message type. Such
// messages are accepted even from unknown nodes: after downtime this node may not know the newest
// members, and one of them may be the leader.
func isFromLeaderOrCandidate(kind raftpb.MessageType) bool {
	switch kind {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap, raftpb.MsgVote, raftpb.MsgPreVote:
		return true
	}
	return false
}

// comesFromNode reports whether nodes send messages of this type to each other.
func comesFromNode(kind raftpb.MessageType) bool {
	_, exists := raftpb.MessageType_name[int32(kind)]
	return exists && !raft.IsLocalMsg(kind)
}

// snapshotIsWhole reports whether the snapshot in m can be restored. An invalid snapshot must be
// refused before it reaches a Ready.
func snapshotIsWhole(m *raftpb.Message) bool {
	return newState().restore(0, m.GetSnapshot().GetData()) == nil
}

func admitMessage(s sender, frame []byte, number int) (*raftpb.Message, *refusal) {
	m := new(raftpb.Message)
	if err := proto.Unmarshal(frame, m); err != nil || m.Type == nil ||
		!comesFromNode(m.GetType()) {
		return nil, refuse(400, "frame %d is not a message", number)
	}
	if !s.isMember && !isFromLeaderOrCandidate(m.GetType()) {
		return nil, refuse(403, "node %d is not a member", s.id)
	}
	if m.GetType() == raftpb.MsgSnap && !snapshotIsWhole(m) {
		return nil, refuse(400, "the data of the snapshot does not decode")
	}
	return m, nil
}

// decodeFrames decodes and checks all messages of a body before any of them is passed to the
// library.
func decodeFrames(s sender, body []byte) (messages []*raftpb.Message, refused *refusal) {
	frames := &reader{data: body}
	for number := 1; len(frames.data) > 0; number++ {
		frame := frames.take(int(frames.u32()))
		if frames.failed {
			return nil, refuse(400, "the body ends within frame %d", number)
		}
		if len(frame) == 0 {
			continue // An empty frame is only a keep-alive.
		}
		m, refused := admitMessage(s, frame, number)
		if refused != nil {
			return nil, refused
		}
		messages = append(messages, m)
	}
	return messages, nil
}

// stepAll passes a sender's messages to the Raft node. It must be called in the node's goroutine.
func (n *node) stepAll(s sender, messages []*raftpb.Message) (refused *refusal) {
	if !s.isMember {
		n.peers.learn(s.id, s.url)
	}
	for _, err := range n.raw.StepMany(messages) {
		// Report only invalid messages to the sender. Ignore other errors, such as a proposal that
		// is dropped because there is no leader.
		if _, isRefused := err.(*raft.RefusedError); isRefused {
			refused = refuse(400, "a message is refused: %v", err)
		}
	}
	return refused
}

func (n *node) onMessages(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength == 0 {
		replyText(w, 411, "messages are needed in the body")
		return
	}
	s, refused := n.admit(r)
	if refused != nil {
		n.replyRefusal(w, refused, "")
		return
	}
	body, isWhole := readBody(w, r, n.options.maxPeerBody)
	if !isWhole {
		replyText(w, 413, "the body is longer than %d bytes", n.options.maxPeerBody)
		return
	}
	messages, refused := decodeFrames(s, body)
	if refused == nil && !n.now(func() {
		if refused = n.refusedByDisk(); refused == nil {
			refused = n.stepAll(s, messages)
		}
	}) {
		refused = refuse(503, stopping)
	}
	if refused != nil {
		n.replyRefusal(w, refused, "")
		return
	}
	w.WriteHeader(204)
}

// onFrames handles whole frames from a stream. It returns false if they are malformed or not
// allowed. Messages that cannot be accepted now are dropped: the sender's Raft retries.
func (n *node) onFrames(from uint64, frames []byte) bool {
	s := sender{id: from, isMember: true}
	messages, refused := decodeFrames(s, frames)
	if refused != nil || len(messages) == 0 {
		return refused == nil
	}
	return n.do(func() {
		m, known := n.state.members[from]
		if known && !m.isRemoved && n.stalled == "" {
			_ = n.stepAll(s, messages)
		}
	})
}

func (n *node) onStream(w http.ResponseWriter, r *http.Request) {
	s, refused := n.admit(r)
	stream := newStream(w)
	if refused == nil && (!s.isMember || !n.peers.setStream(s.id, stream)) {
		refused = refuse(403, "node %d is not a member", s.id)
	}
	if refused != nil {
		n.replyRefusal(w, refused, "")
		return
	}
	defer n.peers.onStreamBroken(s.id, stream)
	defer stream.close()
	stream.write(nil, silentTicks*n.options.tick())
	select {
	case <-stream.done:
	case <-r.Context().Done():
	case <-n.stopped:
	}
}

func (n *node) onStatus(w http.ResponseWriter, r *http.Request) {
	if _, refused := n.admit(r); refused != nil {
		n.replyRefusal(w, refused, "")
		return
	}
	n.replyStatus(w)
}

func (n *node) onPeerRequest(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Raft-Cluster", n.options.clusterID)
	route, exists := map[string]struct {
		method string
		handle http.HandlerFunc
	}{
		"/raft":   {http.MethodPost, n.onMessages},
		"/stream": {http.MethodGet, n.onStream},
		"/status": {http.MethodGet, n.onStatus},
	}[r.URL.Path]
	switch {
	case !hasSecret(n.options.secret, r):
		replyText(w, 403, "the cluster's secret is missing or wrong")
	case !exists:
		replyText(w, 404,
			"only /raft, /stream and /status are here; clients are served at another address")
	case r.Method != route.method:
		replyMethod(w, route.method, r.URL.Path+" requires the method "+route.method)
	default:
		route.handle(w, r)
	}
}
