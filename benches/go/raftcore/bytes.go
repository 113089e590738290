package main

// This file has the contender that treats messages as bytes. The argument form=bytes selects it.

import (
	"github.com/raftcore/raftcore/benches/go/api37"
	"github.com/raftcore/raftcore/benches/go/harness"
)

type bytesMember struct{ *member }

func newBytesMember(id uint64, setup harness.Setup) harness.Member[[]byte] {
	return bytesMember{start(id, setup)}
}

func (m bytesMember) Step(encoded []byte)        { m.StepEncoded(encoded) }
func (m bytesMember) StepEncoded(encoded []byte) { api37.Must(m.node.StepEncoded(encoded)) }

func (m bytesMember) HandleReady(out *harness.Out[[]byte]) {
	ready := m.node.ReadyEncoded()
	for _, message := range ready.Outgoing {
		out.Send(message.To, message.Data)
	}
	api37.Save(m.Store, ready.Entries, ready.HardState)
	for _, message := range ready.OutgoingAfterSync {
		out.Send(message.To, message.Data)
	}
	for _, entry := range ready.CommittedEntries {
		out.Apply(entry.GetIndex(), entry.GetData())
	}
	m.node.Advance(ready.Ready)
}
