package main

// This file has the contender that treats messages as bytes. The argument form=bytes selects it.

import (
	"github.com/raftcore/raftcore/benches/go/harness"
	"github.com/raftcore/raftcore/bindings/go"
)

type bytesMember struct{ *member }

func newBytesMember(id uint64, setup harness.Setup) harness.Member[[]byte] {
	return bytesMember{start(id, setup)}
}

func (m bytesMember) Step(encoded []byte)        { m.StepEncoded(encoded) }
func (m bytesMember) StepEncoded(encoded []byte) { must(m.RawNode.StepEncoded(encoded)) }

func (m bytesMember) HandleReady(out *harness.Out[[]byte]) {
	ready := m.ReadyEncoded()
	for _, message := range ready.Outgoing {
		out.Send(message.To, message.Data)
	}
	must(m.store.Append(ready.Entries))
	if !raft.IsEmptyHardState(ready.HardState) {
		must(m.store.SetHardState(ready.HardState))
	}
	for _, message := range ready.OutgoingAfterSync {
		out.Send(message.To, message.Data)
	}
	for _, entry := range ready.CommittedEntries {
		out.Apply(entry.GetIndex(), entry.GetData())
	}
	m.Advance(ready.Ready)
}
