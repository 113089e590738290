package ours

// This file makes a member treat messages as bytes. It compiles only in the package that the script
// `run` generates.

import (
	raft "github.com/raftcore/raftcore/bindings/go"
	interop "github.com/raftcore/raftcore/tests/peers/etcd/shared"
)

type encoded struct {
	usesBytes bool
	last      raft.EncodedReady
}

// formOf chooses by the seed, which differs between members and between the lives of one member.
func formOf(c interop.Config) encoded { return encoded{usesBytes: c.Seed%2 == 0} }

func (m *member) Step(p interop.Packet) {
	if m.usesBytes {
		_ = m.try("step", m.node.StepEncoded(p.Bytes))
	} else {
		m.stepDecoded(p)
	}
}

func (m *member) takeReady() raft.Ready {
	if !m.usesBytes {
		return m.node.Ready()
	}
	m.last = m.node.ReadyEncoded()
	return m.last.Ready
}

func (m *member) Ready() *interop.Ready {
	r := m.readyDecoded()
	r.Before = appendPackets(r.Before, m.last.Outgoing)
	r.After = appendPackets(r.After, m.last.OutgoingAfterSync)
	return r
}

func appendPackets(packets []interop.Packet, messages []raft.EncodedMessage) []interop.Packet {
	for _, message := range messages {
		decoded, err := decodeMessage(message.Data)
		must(err)
		p := toPacket(decoded)
		p.To, p.Bytes = message.To, message.Data
		packets = append(packets, p)
	}
	return packets
}
