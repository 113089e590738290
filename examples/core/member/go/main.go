// One member of a Raft group that replicates a list of words. This program does the disk and
// network I/O itself.
//
//	member ID=PORT [ID=PORT ...]     this member, then the initial members (omit them to join)
//
// Messages and commands are UDP datagrams on 127.0.0.1. docs/src/loop.md explains the program.
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftcore/raftcore/bindings/go"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const (
	tick          = 50 * time.Millisecond
	snapshotEvery = 100 // entries between snapshots; use many thousands in production
	maxID         = 255
	// Size limit for the word list and for the entries of a message. It decides which words are
	// refused, so it must stay the same on all members for the life of the group.
	maxPayloadBytes = 4096
	datagramBytes   = 65507 // the most that UDP carries; a record of the file can hold as much
)

// These constants overflow, and fail to compile, if the limits do not fit datagrams and file.
const (
	_ byte = maxID                             // An id travels in one byte.
	_ uint = datagramBytes/2 - maxPayloadBytes // The rest is for headers, ports and members.
	_ uint = 65507 - datagramBytes
)

const usage = "error: try put WORD, list, learner ID=PORT, voter ID, remove ID, lead ID or status"

var isWord = regexp.MustCompile(`^[A-Za-z0-9]{1,64}$`).MatchString

// check exits the process on any error, so that the member never acts on a write that failed.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func parseNumber(text string, limit uint64) (uint64, bool) {
	number, err := strconv.ParseUint(text, 10, 64)
	return number, err == nil && number > 0 && number <= limit
}

func parsePeer(text string) (raft.Peer, bool) {
	left, right, _ := strings.Cut(text, "=")
	id, isID := parseNumber(left, maxID)
	port, isPort := parseNumber(right, math.MaxUint16)
	context := binary.BigEndian.AppendUint16(nil, uint16(port))
	return raft.Peer{ID: id, Context: context}, isID && isPort
}

func address(port uint16) *net.UDPAddr {
	return &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(port)}
}

// ---- The storage: a file of records. Each has a type letter, a two-byte length, and the data.

func writeRecord(file *os.File, kind byte, record proto.Message) {
	data := must(proto.Marshal(record))
	if len(data) > math.MaxUint16 {
		log.Fatalf("a record is too long: %d bytes, and the limit is %d", len(data), math.MaxUint16)
	}
	head := binary.BigEndian.AppendUint16([]byte{kind}, uint16(len(data)))
	must(file.Write(append(head, data...)))
}

// save adds the Ready to the memory storage. It then atomically rewrites the member's file with the
// snapshot, the entries after it and the hard state.
func save(path string, storage *raft.MemoryStorage, rd raft.Ready) {
	// ANCHOR: save
	if !raft.IsEmptySnap(rd.Snapshot) {
		check(storage.ApplySnapshot(rd.Snapshot))
	}
	check(storage.Append(rd.Entries))
	if !raft.IsEmptyHardState(rd.HardState) {
		check(storage.SetHardState(rd.HardState))
	}
	// ANCHOR_END: save

	file := must(os.Create(path + ".new"))
	if snapshot := must(storage.Snapshot()); !raft.IsEmptySnap(snapshot) {
		writeRecord(file, 's', snapshot)
	}
	if first, last := must(storage.FirstIndex()), must(storage.LastIndex()); first <= last {
		for _, entry := range must(storage.Entries(first, last+1, math.MaxUint64)) {
			writeRecord(file, 'e', entry)
		}
	}
	hardState, _, err := storage.InitialState()
	check(err)
	writeRecord(file, 'h', hardState)
	check(errors.Join(file.Sync(), file.Close()))
	check(os.Rename(file.Name(), path))
	folder := must(os.Open("."))
	check(errors.Join(folder.Sync(), folder.Close()))
}

// load fills the storage from the bytes of a file, and reports whether they are intact.
func load(file []byte, storage *raft.MemoryStorage) bool {
	for ok := true; ok && len(file) >= 3; {
		kind, end := file[0], 3+int(binary.BigEndian.Uint16(file[1:]))
		if end > len(file) {
			return false
		}
		snapshot, entry, hard := &pb.Snapshot{}, &pb.Entry{}, &pb.HardState{}
		switch data := file[3:end]; kind {
		case 's':
			ok = proto.Unmarshal(data, snapshot) == nil && storage.ApplySnapshot(snapshot) == nil
		case 'e':
			ok = proto.Unmarshal(data, entry) == nil && storage.Append([]*pb.Entry{entry}) == nil
		default: // Every save ends with the hard state. Reaching it means that the file is whole.
			return kind == 'h' && proto.Unmarshal(data, hard) == nil &&
				storage.SetHardState(hard) == nil
		}
		file = file[end:]
	}
	return false
}

// ---- The member.

type member struct {
	id      uint64
	node    *raft.RawNode
	storage *raft.MemoryStorage
	path    string
	socket  *net.UDPConn

	ports          [maxID + 1]uint16 // each member's port, by id; a snapshot starts with these
	words          string            // the replicated list; each word is preceded by a space
	members        *pb.ConfState     // the membership as of the applied index
	membersChanged bool              // whether the membership changed since the last snapshot
	applied        uint64
	snapshotIndex  uint64

	// The number of the latest client command. The counter starts at a random value, so that
	// entries and reads of other members or earlier processes are not mistaken for this command.
	request uint64
	client  uint16 // the port from which the latest command came
	readAt  uint64 // the read index for the latest command; 0 until known
}

func start(me raft.Peer, founders []raft.Peer) *member {
	m := &member{id: me.ID, storage: raft.NewMemoryStorage(), request: rand.Uint64() >> 1}
	// Bind the port first, so that a duplicate process for this member fails before it touches the
	// log file.
	m.socket = must(net.ListenUDP("udp4", address(binary.BigEndian.Uint16(me.Context))))
	m.path = fmt.Sprintf("member-%d.log", m.id)
	file, err := os.ReadFile(m.path)
	if !errors.Is(err, os.ErrNotExist) && !load(must(file, err), m.storage) {
		log.Fatalf("%s is damaged: replace this member", m.path)
	}
	if snapshot := must(m.storage.Snapshot()); !raft.IsEmptySnap(snapshot) {
		m.restore(snapshot)
	}
	m.node = must(raft.NewRawNode(&raft.Config{
		ID: m.id, Storage: m.storage, Applied: m.applied,
		ElectionTick: 10, HeartbeatTick: 1, MaxSizePerMsg: maxPayloadBytes, MaxInflightMsgs: 256,
		// These options default to off in Go, as in etcd's raft, and to on in the other languages.
		CheckQuorum: true, PreVote: true, StepDownOnRemoval: true,
		VotesWaitForSync: true, AnswerStaleRequests: true, CoalesceAppends: true,
	}))
	// Bootstrap only while the log is empty. A member that joins an existing group is given no
	// founders and never bootstraps.
	if len(founders) > 0 && must(m.storage.LastIndex()) == 0 {
		check(m.node.Bootstrap(founders))
	}
	return m
}

func (m *member) restore(snapshot *pb.Snapshot) {
	size := must(binary.Decode(snapshot.GetData(), binary.BigEndian, &m.ports))
	m.words, m.members = string(snapshot.GetData()[size:]), snapshot.GetMetadata().GetConfState()
	m.applied = snapshot.GetMetadata().GetIndex()
	m.snapshotIndex, m.membersChanged = m.applied, false
}

func (m *member) compact() {
	// Take a new snapshot after a membership change, because a new member ignores a snapshot that
	// does not list it as a member.
	isOutdated := m.membersChanged && m.snapshotIndex > 0
	if isOutdated || m.applied >= m.snapshotIndex+snapshotEvery {
		data := append(must(binary.Append(nil, binary.BigEndian, m.ports)), m.words...)
		must(m.storage.CreateSnapshot(m.applied, m.members, data))
		check(m.storage.Compact(m.applied))
		m.snapshotIndex, m.membersChanged = m.applied, false
	}
}

func (m *member) sendDatagram(port uint16, data []byte) bool {
	if port == 0 {
		return false
	}
	_, err := m.socket.WriteToUDP(data, address(port))
	if err != nil {
		log.Print("dropped a datagram: ", err)
	}
	return err == nil
}

func (m *member) answer(line string) { m.sendDatagram(m.client, []byte(line+"\n")) }

func (m *member) answerStatus() {
	m.answer(fmt.Sprintf("ok leader %d applied %d snapshot %d voters %v learners %v",
		m.node.BasicStatus().Lead, m.applied, m.snapshotIndex,
		m.members.GetVoters(), m.members.GetLearners()))
}

func (m *member) send(messages []raft.EncodedMessage) {
	for _, message := range messages {
		data := append([]byte{0, byte(m.id)}, message.Data...)
		status := raft.SnapshotFinish
		if message.To > maxID || !m.sendDatagram(m.ports[message.To], data) {
			m.node.ReportUnreachable(message.To)
			status = raft.SnapshotFailure
		}
		if message.IsSnapshot {
			m.node.ReportSnapshot(message.To, status)
		}
	}
}

func (m *member) apply(entry *pb.Entry) {
	m.applied = entry.GetIndex()
	switch {
	case entry.GetType() == pb.EntryConfChange:
		change := &pb.ConfChange{}
		check(proto.Unmarshal(entry.GetData(), change))
		m.members, m.membersChanged = m.node.ApplyConfChange(change), true
		if len(change.GetContext()) == 2 && change.GetNodeId() <= maxID {
			m.ports[change.GetNodeId()] = binary.BigEndian.Uint16(change.GetContext())
		}
		if change.GetId() == m.request {
			m.answerStatus()
		}
	case entry.GetType() == pb.EntryConfChangeV2: // An empty one leaves a joint configuration.
		change := &pb.ConfChangeV2{}
		check(proto.Unmarshal(entry.GetData(), change))
		m.members, m.membersChanged = m.node.ApplyConfChange(change), true
	case len(entry.GetData()) > 0: // A new leader's first entry is empty.
		request, word, _ := strings.Cut(string(entry.GetData()), " ")
		result := "error: the list is full"
		if len(m.words)+1+len(word) <= maxPayloadBytes {
			m.words, result = m.words+" "+word, "ok"
		}
		if request == fmt.Sprint(m.request) {
			m.answer(result)
		}
	}
}

func (m *member) handleReady(rd raft.EncodedReady) {
	// 1. Send the messages that need not wait for the disk.
	m.send(rd.Outgoing)
	// 2. Write snapshot, entries and hard state, and sync. A failure ends the process.
	hasSnapshot := !raft.IsEmptySnap(rd.Snapshot)
	if hasSnapshot || len(rd.Entries) > 0 || !raft.IsEmptyHardState(rd.HardState) {
		save(m.path, m.storage, rd.Ready)
	}
	// 3. Send the messages that had to wait for the disk write.
	m.send(rd.OutgoingAfterSync)
	// 4. Apply the snapshot, then the committed entries.
	if hasSnapshot {
		m.restore(rd.Snapshot)
	}
	for _, entry := range rd.CommittedEntries {
		m.apply(entry)
	}
	// 5. Answer the pending read once its read index is applied.
	for _, read := range rd.ReadStates {
		if string(read.RequestCtx) == fmt.Sprint(m.request) {
			m.readAt = read.Index
		}
	}
	if m.readAt > 0 && m.readAt <= m.applied {
		m.answer("ok" + m.words)
		m.readAt = 0
	}
	// 6. Advance the node. Then check Err, which reports failures in the methods that do not return
	//    an error.
	m.node.Advance(rd.Ready)
	check(m.node.Err())
}

func (m *member) proposeChange(kind pb.ConfChangeType, id uint64, port []byte) error {
	change := &pb.ConfChange{Type: &kind, NodeId: &id, Context: port, Id: new(m.request)}
	outcome, err := m.node.ProposeConfChangeOutcome(change)
	if err == nil && outcome.Replaced {
		return fmt.Errorf("the change is not possible now: %v", outcome.Reason)
	}
	return err
}

func (m *member) onCommand(command string, port uint16) {
	m.request, m.client, m.readAt = m.request+1, port, 0
	command = strings.Join(strings.Fields(command), " ")
	verb, argument, _ := strings.Cut(command, " ")
	id, isID := parseNumber(argument, maxID)
	peer, isPeer := parsePeer(argument)
	var err error
	switch leader := m.node.BasicStatus().Lead; {
	case command == "status":
		m.answerStatus()
	case command == "list" && leader != raft.None:
		m.node.ReadIndex(fmt.Append(nil, m.request))
	case leader != m.id:
		err = fmt.Errorf("the leader is %d", leader)
	case verb == "put" && isWord(argument):
		err = m.node.Propose(fmt.Appendf(nil, "%d %s", m.request, argument))
	case verb == "learner" && isPeer:
		err = m.proposeChange(pb.ConfChangeAddLearnerNode, peer.ID, peer.Context)
	case verb == "voter" && isID && slices.Contains(m.members.GetLearners(), id):
		err = m.proposeChange(pb.ConfChangeAddNode, id, nil)
	case verb == "remove" && isID:
		err = m.proposeChange(pb.ConfChangeRemoveNode, id, nil)
	case verb == "lead" && isID && slices.Contains(m.members.GetVoters(), id):
		m.node.TransferLeader(id)
		m.answer("ok") // The transfer has only begun; `status` shows the result.
	default:
		m.answer(usage)
	}
	if err != nil {
		m.answer("error: " + err.Error())
	}
}

func (m *member) onMessage(sender byte, data []byte, port uint16) {
	if err := m.node.StepEncoded(data); err != nil {
		log.Print("dropped a message: ", err)
	} else {
		// Remember the sender's port: a joining member must reply before it has learned any ports
		// from its log.
		m.ports[sender] = port
	}
}

func (m *member) run() {
	data := make([]byte, datagramBytes)
	check(m.socket.SetReadDeadline(time.Now())) // The read deadline serves as the tick timer.
	for {
		switch size, from, err := m.socket.ReadFromUDPAddrPort(data); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			check(m.socket.SetReadDeadline(time.Now().Add(tick)))
			m.node.Tick()
		case err != nil:
			log.Fatal(err)
		case size > 2 && data[0] == 0: // Packet layout: a zero byte, the sender's id, a message.
			m.onMessage(data[1], data[2:size], from.Port())
		default:
			m.onCommand(string(data[:size]), from.Port())
		}
		for m.node.HasReady() {
			m.handleReady(m.node.ReadyEncoded())
			m.compact()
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
		log.Fatal("usage: member ID=PORT [ID=PORT ...]")
	}
	start(peers[0], peers[1:]).run()
}
