package processes

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// Avoid the ephemeral ports from 32768 on, which outgoing connections can take while a member is
// down.
const (
	firstPort = 20000
	portCount = 12000
	reserved  = 100
)

var (
	portMutex sync.Mutex
	unused    []int
	// A test process reserves a block of 100 ports by binding the first of them for UDP.
	reservations []net.PacketConn
)

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// reservePorts reserves another block of ports. No other test process uses them, even while the
// members that listen on them are down.
func reservePorts() {
	for _, place := range rand.Perm(portCount / reserved) {
		first := firstPort + place*reserved
		if reservation, err := net.ListenPacket("udp", loopback(first)); err == nil {
			reservations = append(reservations, reservation)
			for offset := range reserved {
				unused = append(unused, first+offset)
			}
			return
		}
	}
	panic("no free port on the loopback interface")
}

// FreeAddress returns a free loopback address, with a different port at each call. It panics if no
// port is left.
func FreeAddress() string {
	portMutex.Lock()
	defer portMutex.Unlock()
	for {
		if len(unused) == 0 {
			reservePorts()
		}
		address := loopback(unused[0])
		unused = unused[1:]
		if listener, err := net.Listen("tcp", address); err == nil {
			_ = listener.Close()
			return address
		}
	}
}

// FreeURL returns an HTTP URL with a free loopback address.
func FreeURL() string { return "http://" + FreeAddress() }
