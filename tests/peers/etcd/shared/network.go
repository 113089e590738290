package interop

import (
	"fmt"
	"math/rand/v2"
	"sort"
)

// Faults describes how a network loses, duplicates and delays packets.
type Faults struct {
	// Loss and Dup are the fractions of the packets that are dropped and duplicated.
	Loss, Dup float64
	// A packet takes up to MaxDelay delivery rounds, so packets can overtake each other.
	MaxDelay int
}

// The three levels of network faults from which the tests choose.
var (
	Clean = Faults{MaxDelay: 1}
	Mild  = Faults{Loss: 0.05, Dup: 0.05, MaxDelay: 4}
	Harsh = Faults{Loss: 0.15, Dup: 0.15, MaxDelay: 12}
)

// Network delivers packets between members, in virtual time. The seed determines the faults.
type Network struct {
	Faults
	rng   *rand.Rand
	queue []flight
	sent  uint64
	// Maps each member to its side of the network partition. The default side is 0.
	side map[uint64]int
	// The links that are cut in one direction.
	cut map[[2]uint64]bool
	// Spy is called for each packet that is sent.
	Spy func(Packet)
	// Hold selects packets to hold back. A packet for which it returns true is not delivered until
	// Release is called.
	Hold func(Packet) bool
	held []flight
}

// A flight is a packet in transit. It stores the node that sent the packet, because the From field
// of a forwarded request names the request's originator.
type flight struct {
	at, number uint64
	sender     uint64
	packet     Packet
}

// NewNetwork makes a network without faults.
func NewNetwork(rng *rand.Rand) *Network {
	return &Network{
		Faults: Clean, rng: rng, side: map[uint64]int{}, cut: map[[2]uint64]bool{},
	}
}

// Partition splits the network: each argument lists the members of one side. Members that are not
// listed are on side 0.
func (n *Network) Partition(sides ...[]uint64) {
	n.side = map[uint64]int{}
	for i, side := range sides {
		for _, id := range side {
			n.side[id] = i + 1
		}
	}
}

// Cut cuts one direction of a link.
func (n *Network) Cut(from, to uint64) { n.cut[[2]uint64{from, to}] = true }

// Heal ends partitions and faults, and releases the held packets.
func (n *Network) Heal(now uint64) {
	n.Faults, n.Hold = Clean, nil
	n.side, n.cut = map[uint64]int{}, map[[2]uint64]bool{}
	n.Release(now)
}

// Release delivers the held packets.
func (n *Network) Release(now uint64) {
	held := n.held
	n.held, n.Hold = nil, nil
	for _, f := range held {
		n.launch(now, f.sender, f.packet)
	}
}

// Send sends a packet, and reports whether the packet was dropped immediately. Only such a loss is
// visible to the sender.
func (n *Network) Send(now, sender uint64, p Packet) (lost bool) {
	if n.Spy != nil {
		n.Spy(p)
	}
	if n.Hold != nil && n.Hold(p) {
		n.held = append(n.held, flight{sender: sender, packet: p})
		return false
	}
	if !n.connected(sender, p.To) || n.rng.Float64() < n.Loss {
		return true
	}
	n.launch(now, sender, p)
	if n.rng.Float64() < n.Dup {
		n.launch(now, sender, p)
	}
	return false
}

func (n *Network) launch(now, sender uint64, p Packet) {
	n.sent++
	at := now + 1 + uint64(n.rng.IntN(n.MaxDelay))
	n.queue = append(n.queue, flight{at: at, number: n.sent, sender: sender, packet: p})
}

func (n *Network) connected(from, to uint64) bool {
	return n.side[from] == n.side[to] && !n.cut[[2]uint64{from, to}]
}

// Arrivals returns the packets that have arrived, in order. Packets between different sides of a
// partition are lost.
func (n *Network) Arrivals(now uint64) (arrived, lost []Packet) {
	sort.SliceStable(n.queue, func(i, j int) bool {
		a, b := n.queue[i], n.queue[j]
		return a.at < b.at || a.at == b.at && a.number < b.number
	})
	count := sort.Search(len(n.queue), func(i int) bool { return n.queue[i].at > now })
	for _, f := range n.queue[:count] {
		if n.connected(f.sender, f.packet.To) {
			arrived = append(arrived, f.packet)
		} else {
			lost = append(lost, f.packet)
		}
	}
	n.queue = append([]flight(nil), n.queue[count:]...)
	return arrived, lost
}

func (p Packet) describe() string {
	name := kindNames[p.Kind]
	if name == "" {
		name = fmt.Sprintf("kind %d", p.Kind)
	}
	return fmt.Sprintf("%d->%d %s term %d", p.From, p.To, name, p.Term)
}
