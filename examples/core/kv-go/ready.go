// Handles each Ready: stores, sends, applies and answers requests. onReady takes a Ready, sends its
// messages, stores and applies its entries, answers client requests and advances the node. A leader
// sends the messages before it stores the entries; other nodes send them afterwards.

package main

import (
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/raftcore/raftcore/bindings/go"
	"go.etcd.io/raft/v3/raftpb"
)

// applyWrite applies an entry to the in-memory state. The state is not written to disk, because it
// can be rebuilt from the stored log.
func (n *node) applyWrite(e *raftpb.Entry) {
	if len(e.GetData()) == 0 {
		return
	}
	w, err := decodeWrite(e.GetData())
	if err != nil {
		log.Printf("the entry at index %d is not a valid write: all nodes ignore it",
			e.GetIndex())
		return
	}
	index, seen := n.state.seenBefore(w.request, e.GetIndex())
	switch {
	case seen:
	case w.operation == opPut:
		n.state.put(w.key, w.value)
	default:
		n.state.delete(w.key)
	}
	if w.origin == n.options.id {
		n.requests.writeApplied(w.serial, index)
	}
}

// commitReady stores the Ready and syncs it. If an earlier write failed, the end of the log is
// unknown, so commitReady first reopens the log.
func (n *node) commitReady() error {
	if n.store.isBroken {
		if err := n.store.reopen(n.memory, n.ready); err != nil {
			return err
		}
	}
	return n.store.save(n.ready)
}

// ---- handling a Ready

func (n *node) sendAll(messages []*raftpb.Message) {
	for _, m := range messages {
		n.peers.send(m)
	}
}

// election records the leader of a term, and the time at which this node learned of that leader.
type election struct {
	Term   uint64 `json:"term"`
	Leader uint64 `json:"leader"`
	AtMS   int64  `json:"at_ms"`
}

const electionsKept = 16

func (n *node) noteElection() {
	if last := len(n.elections) - 1; last >= 0 && n.elections[last].Term == n.term {
		return
	}
	n.elections = append(n.elections, election{n.term, n.leader, time.Now().UnixMilli()})
	n.elections = n.elections[max(0, len(n.elections)-electionsKept):]
}

func (n *node) noteRoles(soft *raft.SoftState) {
	n.role, n.leader = soft.RaftState, soft.Lead
	switch {
	case n.role == raft.StateLeader:
		log.Printf("leads")
	case n.leader != raft.None:
		log.Printf("follows node %d", n.leader)
	default:
		log.Printf("%s, knows no leader", roles[n.role])
	}
	if n.leader != raft.None {
		n.noteElection()
		n.requests.newLeader()
	}
}

// Large snapshots are expensive, so they are made less often. A periodic snapshot waits until the
// newly applied bytes reach the last snapshot's size minus snapshotSlack. For example, after a
// 10 MiB snapshot, the next one waits for 6 MiB of entries.
const snapshotSlack = 4 << 20

// How long to wait before the next attempt after a snapshot could not be written.
const snapshotPause = 10 * time.Second

// snapshotIsDue reports whether to create a snapshot. Once the log has been compacted, a new member
// can catch up only from a snapshot, and it ignores a snapshot that does not list it as a member.
// So from then on, a snapshot is due right after each membership change.
func (n *node) snapshotIsDue() bool {
	since := n.state.index - n.snapshotIndex
	if since == 0 || n.isWritingSnapshot || time.Now().Before(n.noSnapshotBefore) {
		return false
	}
	return since >= n.options.snapshotEntries &&
		n.bytesApplied+snapshotSlack >= n.snapshotBytes ||
		n.membersChanged && n.snapshotIndex > 0
}

// beginSnapshot starts to write a snapshot of the present state in another goroutine.
func (n *node) beginSnapshot() error {
	index := n.state.index
	term, err := n.memory.Term(index)
	if err != nil {
		return fmt.Errorf("making a snapshot: %w", err)
	}
	meta := &raftpb.SnapshotMetadata{Index: &index, Term: &term, ConfState: n.conf}
	state := n.state.freeze()
	n.isWritingSnapshot, n.membersChanged, n.bytesApplied = true, false, 0
	go func() {
		data := state.dump()
		err := n.store.writeSnapshot(&raftpb.Snapshot{Metadata: meta, Data: data})
		n.do(func() { n.fatal = n.endSnapshot(meta, uint64(len(data)), err) })
	}()
	return nil
}

// endSnapshot records a snapshot whose file was written, or handles the error.
func (n *node) endSnapshot(meta *raftpb.SnapshotMetadata, size uint64, err error) error {
	n.isWritingSnapshot = false
	n.state.thaw()
	if meta.GetIndex() <= n.snapshotIndex {
		// A newer snapshot from the leader was installed while this one was being written.
		return nil
	}
	// A failed write leaves the store broken, so it cannot record the snapshot now. The store
	// reopens its log when it saves the next Ready.
	isBroken := n.store.isBroken
	if err == nil && !isBroken {
		err = n.store.recordSnapshot(meta)
	}
	if err != nil || isBroken {
		n.noSnapshotBefore, n.membersChanged = time.Now().Add(snapshotPause), true
		return n.noteFailure(err)
	}
	// The in-memory log keeps no snapshot data: sendSnapshot reads the data from the file.
	if _, err := n.memory.CreateSnapshot(meta.GetIndex(), meta.GetConfState(), nil); err != nil {
		return fmt.Errorf("making a snapshot: %w", err)
	}
	n.snapshotIndex, n.snapshotBytes = meta.GetIndex(), size
	n.snapshotsMade++
	log.Printf("snapshot at index %d, %d bytes", n.snapshotIndex, size)
	if err := n.store.purge(); err != nil {
		log.Printf("old files stay: %v", err)
	}
	return n.cutLog()
}

// cutLog compacts the in-memory log. It keeps the last options.catchUp entries that the snapshot
// covers, so that a slightly lagging member can catch up without a snapshot.
func (n *node) cutLog() error {
	if n.snapshotIndex <= n.options.catchUp {
		return nil
	}
	err := n.memory.Compact(n.snapshotIndex - n.options.catchUp)
	if errors.Is(err, raft.ErrCompacted) {
		return nil
	}
	return err
}

func (n *node) noteAppliedTerm(term uint64) {
	if term > n.appliedTerm {
		n.appliedTerm = term
		n.requests.termApplied(term)
	}
}

// restore installs a snapshot, which replaces the key-value state and the in-memory log.
func (n *node) restore(snapshot *raftpb.Snapshot) error {
	meta := snapshot.GetMetadata()
	if err := n.state.restore(meta.GetIndex(), snapshot.GetData()); err != nil {
		return err
	}
	n.conf, n.snapshotIndex = meta.GetConfState(), meta.GetIndex()
	n.snapshotBytes, n.bytesApplied = uint64(len(snapshot.GetData())), 0
	return n.memory.ApplySnapshot(&raftpb.Snapshot{Metadata: meta})
}

// persist adds the Ready, which is now on disk, to the in-memory log.
func (n *node) persist() error {
	if s := n.ready.Snapshot; !raft.IsEmptySnap(s) {
		if err := n.restore(s); err != nil {
			return err
		}
		n.snapshotsInstalled++
		n.snapshotInstalledIndex = n.snapshotIndex
		log.Printf("snapshot of index %d installed, %d bytes", n.snapshotIndex, len(s.GetData()))
	}
	if err := n.memory.Append(n.ready.Entries); err != nil {
		return err
	}
	if raft.IsEmptyHardState(n.ready.HardState) {
		return nil
	}
	return n.memory.SetHardState(n.ready.HardState)
}

// finishReady does everything that must wait until the Ready is durable.
func (n *node) finishReady() error {
	rd := n.ready
	if err := n.persist(); err != nil {
		return fmt.Errorf("filling the log in memory: %w", err)
	}
	if !n.isSent {
		n.sendAll(rd.Messages)
	}
	membershipChanged := !raft.IsEmptySnap(rd.Snapshot)
	for _, e := range rd.CommittedEntries {
		if e.GetType() == raftpb.EntryNormal {
			n.applyWrite(e)
		} else {
			n.applyChange(e)
			membershipChanged = true
		}
		n.state.index = e.GetIndex()
		n.bytesApplied += uint64(len(e.GetData()))
	}
	if last := len(rd.CommittedEntries) - 1; last >= 0 {
		n.noteAppliedTerm(rd.CommittedEntries[last].GetTerm())
	}
	if membershipChanged {
		n.peers.follow()
	}
	for _, read := range rd.ReadStates {
		n.requests.readConfirmed(read.RequestCtx, read.Index)
	}
	n.requests.applied(n.state.index)

	n.raw.Advance(*rd)
	n.ready = nil
	if membershipChanged {
		n.membersChanged = true
		n.replaceRemovedLeader()
	}
	if n.state.members[n.options.id].isRemoved {
		n.leave("the log")
	}
	if n.snapshotIsDue() {
		return n.beginSnapshot()
	}
	return nil
}

// commitAndFinish stores and finishes the Ready. While the disk is full, the Ready stays pending
// and is retried on each tick. No message or response that depends on it is sent, and the other
// nodes may elect another leader.
func (n *node) commitAndFinish() error {
	if err := n.commitReady(); err != nil {
		return n.noteFailure(err)
	}
	if n.stalled != "" {
		log.Printf("the disk can be written again")
	}
	n.stalled = ""
	return n.finishReady()
}

// noteFailure records a disk error. It returns the error if a retry cannot succeed.
func (n *node) noteFailure(err error) error {
	if err == nil {
		return nil
	}
	text := fmt.Sprintf("the disk cannot be written: %v", err)
	n.storageErrors++
	n.storageError = &text
	if !isTemporary(err) {
		return fmt.Errorf("the disk cannot be used any more: %w", err)
	}
	if n.stalled == "" {
		log.Printf("%s; trying again until it works", text)
	}
	if n.ready != nil {
		n.stalled = text
	}
	return nil
}

func (n *node) onReady(rd raft.Ready) error {
	n.ready = &rd
	if !raft.IsEmptyHardState(rd.HardState) {
		n.term = rd.HardState.GetTerm()
	}
	if rd.SoftState != nil {
		n.noteRoles(rd.SoftState)
	}
	if n.isSent = n.role == raft.StateLeader; n.isSent {
		n.sendAll(rd.Messages)
	}
	return n.commitAndFinish()
}
