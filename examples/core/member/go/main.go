// One member of a group that replicates a list of words, with its own log file and network.
//
//	member ID=ADDRESS [ID=ADDRESS ...]     this member, then the founders; none to join
//
// It answers each line of standard input with one line. docs/src/loop.md explains the program.
package main

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftcore/raftcore/bindings/go"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const (
	tick                = 50 * time.Millisecond
	sendTimeout         = 250 * time.Millisecond
	commandTimeoutTicks = 40
	snapshotEvery       = 100 // entries; a real program takes many thousands
	keptEntries         = 20  // before a snapshot, for members that are a little behind
	maxFrameBytes       = 64 << 20
)

var errUsage = errors.New(
	"try put WORD, list, learner ID=ADDRESS, voter ID, remove ID, lead or status")

// check ends the process: after a failed write, nothing that depends on it may happen.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func parseID(text string) (uint64, bool) {
	id, err := strconv.ParseUint(text, 10, 32)
	return id, err == nil && id > 0
}

func parsePeer(text string) (raft.Peer, bool) {
	number, address, _ := strings.Cut(text, "=")
	id, ok := parseID(number)
	parsed, err := netip.ParseAddrPort(address)
	ok = ok && err == nil && parsed.Addr().Is4() && parsed.Port() > 0
	return raft.Peer{ID: id, Context: []byte(address)}, ok
}

// ---- The storage: a file with one line for each write, and a copy in memory that the node reads.

type logFile struct {
	path   string
	memory *raft.MemoryStorage
}

func checksum(body string) string { return fmt.Sprintf("%08x\n", crc32.ChecksumIEEE([]byte(body))) }

// writeRecord writes and syncs one line: its parts, each a letter and hexadecimal digits, and then
// their checksum.
func writeRecord(path string, flag int, snap *pb.Snapshot, entries []*pb.Entry, hs *pb.HardState) {
	var body []byte
	if !raft.IsEmptySnap(snap) {
		body = fmt.Appendf(body, "s%x ", must(proto.Marshal(snap)))
	}
	for _, entry := range entries {
		body = fmt.Appendf(body, "e%x ", must(proto.Marshal(entry)))
	}
	if !raft.IsEmptyHardState(hs) {
		body = fmt.Appendf(body, "h%x ", must(proto.Marshal(hs)))
	}
	file := must(os.OpenFile(path, os.O_WRONLY|flag, 0o666))
	must(file.Write(append(body, checksum(string(body))...)))
	check(file.Sync())
	check(file.Close())
}

func decode[T proto.Message](digits string, into T) T {
	check(proto.Unmarshal(must(hex.DecodeString(digits)), into))
	return into
}

func (l *logFile) load() {
	data, err := os.ReadFile(l.path)
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	check(err)
	lines := slices.Collect(strings.Lines(string(data)))
	for n, line := range lines {
		body := line[:max(0, len(line)-9)]
		if line != body+checksum(body) {
			// A crash can tear only the last line, and never the one that rewrite wrote.
			if n == len(lines)-1 && n > 0 {
				return
			}
			log.Fatalf("%s: line %d is damaged: replace this member", l.path, n+1)
		}
		for _, part := range strings.Fields(body) {
			switch part[0] {
			case 's':
				check(l.memory.ApplySnapshot(decode(part[1:], &pb.Snapshot{})))
			case 'e':
				check(l.memory.Append([]*pb.Entry{decode(part[1:], &pb.Entry{})}))
			case 'h':
				check(l.memory.SetHardState(decode(part[1:], &pb.HardState{})))
			}
		}
	}
}

// ANCHOR: save
// save syncs also without MustSync, so that no line but the last can be torn.
func (l *logFile) save(rd raft.Ready) {
	hasSnapshot := !raft.IsEmptySnap(rd.Snapshot)
	hasHardState := !raft.IsEmptyHardState(rd.HardState)
	if hasSnapshot || len(rd.Entries) > 0 || hasHardState {
		writeRecord(l.path, os.O_APPEND, rd.Snapshot, rd.Entries, rd.HardState)
	}
	if hasSnapshot {
		check(l.memory.ApplySnapshot(rd.Snapshot))
	}
	check(l.memory.Append(rd.Entries))
	if hasHardState {
		check(l.memory.SetHardState(rd.HardState))
	}
}

// ANCHOR_END: save

// rewrite replaces the file, atomically, by the snapshot and what follows it.
func (l *logFile) rewrite() {
	snapshot, last := must(l.memory.Snapshot()), must(l.memory.LastIndex())
	var entries []*pb.Entry
	if index := snapshot.GetMetadata().GetIndex(); last > index {
		entries = must(l.memory.Entries(index+1, last+1, math.MaxUint64))
	}
	hardState, _, err := l.memory.InitialState()
	check(err)
	writeRecord(l.path+".new", os.O_CREATE|os.O_TRUNC, snapshot, entries, hardState)
	check(os.Rename(l.path+".new", l.path))
	folder := must(os.Open("."))
	check(folder.Sync())
	check(folder.Close())
}

// ---- The network: frames over TCP. The first on a connection is a greeting, ID=ADDRESS.

type frame struct {
	isGreeting bool
	data       []byte
}

type network struct {
	greeting    []byte
	addresses   map[uint64]string
	connections map[uint64]net.Conn
}

func acceptPeers(listener net.Listener, frames chan<- frame) {
	for {
		go readFrames(must(listener.Accept()), frames)
	}
}

func readFrames(connection net.Conn, frames chan<- frame) {
	defer connection.Close()
	for isGreeting := true; ; isGreeting = false {
		var size uint32
		if binary.Read(connection, binary.BigEndian, &size) != nil || size > maxFrameBytes {
			return
		}
		data := make([]byte, size)
		if _, err := io.ReadFull(connection, data); err != nil {
			return
		}
		frames <- frame{isGreeting, data}
	}
}

func writeFrame(connection net.Conn, data []byte) bool {
	if connection.SetWriteDeadline(time.Now().Add(sendTimeout)) != nil {
		return false
	}
	size := binary.BigEndian.AppendUint32(nil, uint32(len(data)))
	_, err := connection.Write(append(size, data...))
	return err == nil
}

func (n *network) deliver(to uint64, data []byte) bool {
	connection, ok := n.connections[to]
	if !ok {
		var err error // An unknown address is an error too.
		if connection, err = net.DialTimeout("tcp", n.addresses[to], sendTimeout); err != nil {
			return false
		}
		n.connections[to] = connection
		ok = writeFrame(connection, n.greeting)
	}
	if ok = ok && writeFrame(connection, data); !ok {
		connection.Close()
		delete(n.connections, to)
	}
	return ok
}

// ---- The member. Only the goroutine of run touches it.

type member struct {
	node *raft.RawNode
	log  logFile
	network

	words          []byte        // each with a space before it
	members        *pb.ConfState // after the entry at applied
	membersChanged bool          // since the snapshot
	applied        uint64
	snapshotIndex  uint64

	// The number of the latest command. It starts at random, so that no entry or read of another
	// member, or from before a restart, is taken for this command.
	request   uint64
	ticksLeft int    // until that command times out; 0 when it is answered
	readAt    uint64 // the index of its read; 0 until it is known
}

// ANCHOR: start
func start(self raft.Peer, founders []raft.Peer) *member {
	m := &member{request: rand.Uint64() >> 1}
	greeting := fmt.Appendf(nil, "%d=%s", self.ID, self.Context)
	m.network = network{greeting, map[uint64]string{}, map[uint64]net.Conn{}}
	m.log = logFile{fmt.Sprintf("member-%d.log", self.ID), raft.NewMemoryStorage()}
	m.log.load()
	m.log.rewrite() // Creates the file, or drops a torn write.
	m.restore(must(m.log.memory.Snapshot()))
	m.node = must(raft.NewRawNode(&raft.Config{
		ID: self.ID, Storage: m.log.memory, Applied: m.applied,
		ElectionTick: 10, HeartbeatTick: 1, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
		// These are off in Go, as in etcd's raft, and on in the other languages.
		CheckQuorum: true, PreVote: true, StepDownOnRemoval: true,
		VotesWaitForSync: true, AnswerStaleRequests: true, CoalesceAppends: true,
	}))
	// A founder's log is empty until its first write is complete. A joiner has no list.
	if len(founders) > 0 && must(m.log.memory.LastIndex()) == 0 {
		check(m.node.Bootstrap(founders))
	}
	return m
}

// ANCHOR_END: start

func (m *member) learnAddress(text string) {
	if peer, ok := parsePeer(text); ok {
		m.addresses[peer.ID] = string(peer.Context)
	}
}

func (m *member) restore(snapshot *pb.Snapshot) {
	peers, words, _ := strings.Cut(string(snapshot.GetData()), "\n")
	for _, peer := range strings.Fields(peers) {
		m.learnAddress(peer)
	}
	m.words, m.members = []byte(words), snapshot.GetMetadata().GetConfState()
	m.applied = snapshot.GetMetadata().GetIndex()
	m.snapshotIndex, m.membersChanged = m.applied, false
}

func (m *member) compact() {
	// A joiner ignores a snapshot that does not name it, so a change needs a new one.
	isOutdated := m.membersChanged && m.snapshotIndex > 0
	if !isOutdated && m.applied < m.snapshotIndex+snapshotEvery {
		return
	}
	var peers []byte
	for _, id := range slices.Concat(m.members.GetVoters(), m.members.GetLearners()) {
		peers = fmt.Appendf(peers, "%d=%s ", id, m.addresses[id])
	}
	must(m.log.memory.CreateSnapshot(m.applied, m.members, fmt.Appendf(peers, "\n%s", m.words)))
	m.log.rewrite()
	if m.applied >= must(m.log.memory.FirstIndex())+keptEntries {
		check(m.log.memory.Compact(m.applied - keptEntries))
	}
	m.snapshotIndex, m.membersChanged = m.applied, false
}

func (m *member) apply(entry *pb.Entry) {
	if entry.GetType() == pb.EntryConfChange {
		change := &pb.ConfChange{}
		check(proto.Unmarshal(entry.GetData(), change))
		m.members, m.membersChanged = m.node.ApplyConfChange(change), true
		if len(change.GetContext()) > 0 {
			m.addresses[change.GetNodeId()] = string(change.GetContext())
		}
		if change.GetId() == m.request {
			m.answer("ok " + m.describeMembers())
		}
	} else if len(entry.GetData()) > 0 { // A new leader's first entry is empty.
		request, word, _ := strings.Cut(string(entry.GetData()), " ")
		m.words = append(m.words, " "+word...)
		if request == fmt.Sprint(m.request) {
			m.answer("ok")
		}
	}
	m.applied = entry.GetIndex()
}

func (m *member) send(messages []*pb.Message) {
	for _, message := range messages {
		status := raft.SnapshotFinish
		if !m.deliver(message.GetTo(), must(proto.Marshal(message))) {
			m.node.ReportUnreachable(message.GetTo())
			status = raft.SnapshotFailure
		}
		if message.GetType() == pb.MsgSnap {
			m.node.ReportSnapshot(message.GetTo(), status)
		}
	}
}

// ANCHOR: ready
func (m *member) handleReady(rd raft.Ready) {
	// 1. Send what need not wait for the disk. etcd's API has one list: only a leader's need not.
	isLeader := m.node.BasicStatus().RaftState == raft.StateLeader
	if isLeader {
		m.send(rd.Messages)
	}
	// 2. Write snapshot, entries and hard state, and sync. A failure ends the process.
	m.log.save(rd)
	// 3. Send what depends on step 2.
	if !isLeader {
		m.send(rd.Messages)
	}
	// 4. Apply the snapshot, then the committed entries.
	if !raft.IsEmptySnap(rd.Snapshot) {
		m.restore(rd.Snapshot)
	}
	for _, entry := range rd.CommittedEntries {
		m.apply(entry)
	}
	// 5. Answer the read when its index is applied.
	for _, read := range rd.ReadStates {
		if string(read.RequestCtx) == fmt.Sprint(m.request) {
			m.readAt = read.Index
		}
	}
	if m.readAt > 0 && m.readAt <= m.applied {
		m.answer("ok" + string(m.words))
	}
	// 6. Advance. Err has the errors of the calls that return none.
	m.node.Advance(rd)
	check(m.node.Err())
}

// ANCHOR_END: ready

func (m *member) describeMembers() string {
	text := "voters"
	for _, id := range m.members.GetVoters() {
		text += fmt.Sprint(" ", id)
	}
	text += " learners"
	for _, id := range m.members.GetLearners() {
		text += fmt.Sprint(" ", id)
	}
	return text
}

func (m *member) answer(line string) {
	if m.ticksLeft > 0 { // Otherwise the command has timed out.
		must(fmt.Println(line))
		m.ticksLeft, m.readAt = 0, 0
	}
}

func (m *member) proposeChange(kind pb.ConfChangeType, id uint64, address []byte) error {
	change := &pb.ConfChange{Type: &kind, NodeId: &id, Context: address, Id: new(m.request)}
	outcome, err := m.node.ProposeConfChangeOutcome(change)
	if err == nil && outcome.Replaced {
		return fmt.Errorf("the change is not possible now: %v", outcome.Reason)
	}
	return err
}

func (m *member) onCommand(line string) {
	m.request++
	m.ticksLeft, m.readAt = commandTimeoutTicks, 0
	var verb, argument string
	words := strings.Fields(line)
	if len(words) == 2 {
		verb, argument = words[0], words[1]
	}
	id, isID := parseID(argument)
	peer, isPeer := parsePeer(argument)
	var err error
	switch whole := strings.Join(words, " "); {
	case verb == "put":
		err = m.node.Propose(fmt.Appendf(nil, "%d %s", m.request, argument))
	case whole == "list":
		m.node.ReadIndex(fmt.Append(nil, m.request))
	case verb == "learner" && isPeer:
		err = m.proposeChange(pb.ConfChangeAddLearnerNode, peer.ID, peer.Context)
	case verb == "voter" && isID && !slices.Contains(m.members.GetLearners(), id):
		err = errors.New("add it as a learner first")
	case verb == "voter" && isID:
		err = m.proposeChange(pb.ConfChangeAddNode, id, []byte(m.addresses[id]))
	case verb == "remove" && isID:
		err = m.proposeChange(pb.ConfChangeRemoveNode, id, nil)
	case whole == "lead":
		m.node.TransferLeader(m.node.BasicStatus().ID)
		m.answer("ok") // It was asked for: status shows the result.
	case whole == "status":
		m.answer(fmt.Sprintf("ok leader %d applied %d snapshot %d %s",
			m.node.BasicStatus().Lead, m.applied, m.snapshotIndex, m.describeMembers()))
	default:
		err = errUsage
	}
	if err != nil {
		m.answer("error: " + err.Error())
	}
}

func (m *member) onFrame(f frame) {
	if f.isGreeting { // A joiner must answer before the log tells it any address.
		m.learnAddress(string(f.data))
		return
	}
	message := &pb.Message{}
	err := proto.Unmarshal(f.data, message)
	if err == nil {
		err = m.node.Step(message)
	}
	if err != nil {
		log.Print("dropped a message: ", err)
	}
}

func (m *member) onTick() {
	m.node.Tick()
	if m.ticksLeft == 1 {
		m.answer("unknown: no result in time; a write or a change may still take effect")
	} else if m.ticksLeft > 1 {
		m.ticksLeft--
	}
}

func readCommands(commands chan<- string) {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, maxFrameBytes)
	for lines.Scan() {
		commands <- lines.Text()
	}
	check(lines.Err())
	close(commands)
}

func (m *member) run(listener net.Listener) {
	ticks, frames, commands := time.Tick(tick), make(chan frame, 1024), make(chan string)
	go acceptPeers(listener, frames)
	go readCommands(commands)
	for {
		for m.node.HasReady() {
			m.handleReady(m.node.Ready())
			m.compact()
		}
		next := commands
		if m.ticksLeft > 0 {
			next = nil // One command at a time.
		}
		select {
		case <-ticks:
			m.onTick()
		case f := <-frames:
			m.onFrame(f)
		case line, ok := <-next:
			if !ok {
				return
			}
			m.onCommand(line)
		}
	}
}

func main() {
	var peers []raft.Peer
	for _, word := range os.Args[1:] {
		if peer, ok := parsePeer(word); ok {
			peers = append(peers, peer)
		}
	}
	if len(peers) == 0 || len(peers) != len(os.Args)-1 {
		log.Fatal("usage: member ID=ADDRESS [ID=ADDRESS ...]")
	}
	// Listen first: a second process of this member then ends before it touches the file.
	listener := must(net.Listen("tcp", string(peers[0].Context)))
	start(peers[0], peers[1:]).run(listener)
}
