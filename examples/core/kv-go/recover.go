// --force-new-cluster: after a permanently lost quorum, one node continues alone with its data. The
// library appends the membership changes that remove the other members.

package main

import (
	"log"

	"go.etcd.io/raft/v3/raftpb"
)

// forceNewCluster makes this node, which was just started, the only member of its cluster.
func (n *node) forceNewCluster(stored *stored) error {
	if stored.isNew() {
		return refusedData("--force-new-cluster: nothing is stored here")
	}
	for _, e := range stored.entries {
		_, change := changeOf(e)
		for _, step := range change.GetChanges() {
			if step.GetNodeId() == n.options.id && step.GetType() == raftpb.ConfChangeRemoveNode {
				// This node would be the only member of the new cluster. But this entry removes it,
				// and the id of a removed node cannot be used again.
				return refusedData("--force-new-cluster: this node was removed; use another node")
			}
		}
	}
	for _, id := range n.state.memberIDs() {
		if !n.state.members[id].isRemoved && id != n.options.id {
			log.Printf("node %d is removed by force", id)
		}
	}
	return n.raw.RecoverLostQuorum()
}
