package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/raftcore/raftcore/tests/support/go/processes"
)

// member is a host. While it is switched on, its process is started again whenever it was killed.
type member struct {
	number  int
	address string // of its relay
	command []string
	disk    string     // a small file system of its own
	power   sync.Mutex // held while a process starts or is killed, and taken before mu
	mu      sync.Mutex
	isOn    bool
	ended   chan struct{} // closed when the last process has ended
	process *exec.Cmd
	input   io.WriteCloser
	waiting map[int]chan string // by the number of the call; closed when the process ends
	next    int
	isFull  bool // it may not start, for there is no space
	err     error
}

func (m *member) start() error {
	process := exec.Command(m.command[0], m.command[1:]...)
	input, err := process.StdinPipe()
	if err != nil {
		return err
	}
	output, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := processes.Start(process, m.disk+".log"); err != nil {
		return err
	}
	waiting, ended := map[int]chan string{}, make(chan struct{})
	m.mu.Lock()
	m.process, m.input, m.waiting, m.ended = process, input, waiting, ended
	m.mu.Unlock()
	go func() {
		m.listen(process, output, waiting)
		close(ended)
	}()
	return nil
}

// listen hands out answers until the process ends.
func (m *member) listen(process *exec.Cmd, output io.Reader, waiting map[int]chan string) {
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		word, answer, _ := strings.Cut(lines.Text(), " ")
		number, _ := strconv.Atoi(word)
		m.mu.Lock()
		if caller := waiting[number]; caller != nil {
			caller <- answer
			delete(waiting, number)
		}
		m.mu.Unlock()
	}
	err := process.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, caller := range waiting {
		close(caller)
	}
	clear(waiting)
	if m.process == process {
		// Nobody has killed it.
		m.process = nil
		if !m.isFull && m.err == nil {
			m.err = fmt.Errorf("member %d ended by itself: %v; see %s.log", m.number, err, m.disk)
		}
	}
}

// ask returns the answer, or nothing if there is none.
func (m *member) ask(call string) string {
	caller := make(chan string, 1)
	m.mu.Lock()
	if m.process == nil {
		m.mu.Unlock()
		time.Sleep(20 * time.Millisecond)
		return "refused"
	}
	m.next++
	m.waiting[m.next] = caller
	line := fmt.Sprintf("%d %s\n", m.next, call)
	_, err := io.WriteString(m.input, line)
	m.mu.Unlock()
	if err != nil {
		return ""
	}
	select {
	case answer := <-caller:
		return answer
	case <-time.After(10 * time.Second): // it stands still
		return ""
	}
}

func (m *member) signal(signal syscall.Signal) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.process != nil {
		_ = m.process.Process.Signal(signal)
	}
}

// kill returns when the folder and the port are free.
func (m *member) kill() {
	m.power.Lock()
	defer m.power.Unlock()
	m.mu.Lock()
	process, ended := m.process, m.ended
	m.process = nil
	m.mu.Unlock()
	if process != nil {
		_ = process.Process.Kill()
		<-ended
	}
}

// ensure starts the process if it is switched on and does not run.
func (m *member) ensure() error {
	m.power.Lock()
	defer m.power.Unlock()
	m.mu.Lock()
	isDue := m.isOn && m.process == nil
	m.mu.Unlock()
	if !isDue {
		return nil
	}
	return m.start()
}

func (m *member) switchOn() error {
	m.mu.Lock()
	m.isOn = true
	m.mu.Unlock()
	return m.ensure()
}

func (m *member) switchOff() {
	m.mu.Lock()
	m.isOn = false
	m.mu.Unlock()
	m.kill()
}

func (m *member) isSwitchedOn() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isOn
}

func (m *member) folder() string { return filepath.Join(m.disk, "data") }

func (m *member) ballast() string { return filepath.Join(m.disk, "ballast") }

// fill leaves no space on the disk.
func (m *member) fill() {
	m.mu.Lock()
	m.isFull = true
	m.mu.Unlock()
	if file, err := os.Create(m.ballast()); err == nil {
		block := make([]byte, 4096)
		for err == nil {
			_, err = file.Write(block)
		}
		_ = file.Close()
	}
}

func (m *member) empty() {
	_ = os.Remove(m.ballast())
}
