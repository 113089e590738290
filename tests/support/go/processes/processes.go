// Package processes starts the members of test clusters on Linux, and chooses their ports.
package processes

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
)

// The system gives ports from 32768 on to outgoing connections, also while a member is down.
const (
	firstPort = 20000
	portCount = 12000
	reserved  = 100
)

var (
	portMutex sync.Mutex
	unused    []int
	// A hundred ports belong to the test process that holds the first of them for UDP.
	reservations []net.PacketConn
)

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// reservePorts adds ports that no other test process uses, also while their members are down.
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
	panic("no port is free on the loopback")
}

// FreeAddress returns a free address on the loopback, another one each time. It panics if none is
// left.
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

// starter runs functions on a thread that never ends. The kernel sends Pdeathsig when the thread
// that started a process ends, not the program.
var starter = func() chan func() {
	calls := make(chan func())
	go func() {
		runtime.LockOSThread()
		for call := range calls {
			call()
		}
	}()
	return calls
}()

// Start starts a process that the kernel kills when this program ends, however it ends. Standard
// error is appended to the file logPath, and so is standard output unless the caller has set it.
func Start(process *exec.Cmd, logPath string) error {
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	process.Stderr = log
	if process.Stdout == nil {
		process.Stdout = log
	}
	if process.SysProcAttr == nil {
		process.SysProcAttr = &syscall.SysProcAttr{}
	}
	process.SysProcAttr.Pdeathsig = syscall.SIGKILL
	started := make(chan error)
	starter <- func() { started <- process.Start() }
	return <-started
}
