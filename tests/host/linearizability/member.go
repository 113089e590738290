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
	"time"

	"github.com/raftcore/raftcore/tests/support/go/processes"
)

// member is one host process. The test normally restarts the process after each kill. To keep it
// down, the test calls switchOff, and later switchOn.
type member struct {
	processes.Process
	number  int
	address string // the address of the proxy in front of this member
	command []string
	disk    string     // path of a small file system that only this member uses
	power   sync.Mutex // held while the process is started or killed; lock it before mu
	mu      sync.Mutex
	isOn    bool
	isFull  bool
	input   io.Writer
	waiting map[int]chan string // response channels by call number; closed when the process ends
	next    int
}

func (m *member) start() error {
	process := exec.Command(m.command[0], m.command[1:]...)
	input, err := process.StdinPipe()
	if err != nil {
		return err
	}
	// Use os.Pipe, because the pipe from StdoutPipe would close when the process ends, perhaps in
	// the middle of a response.
	output, answers, err := os.Pipe()
	if err != nil {
		return err
	}
	defer answers.Close()
	process.Stdout = answers
	waiting := map[int]chan string{}
	go m.listen(output, waiting)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.input, m.waiting = input, waiting
	m.MayEnd(m.isFull)
	return m.Start(process)
}

// listen delivers responses to their callers until the process ends.
func (m *member) listen(output *os.File, waiting map[int]chan string) {
	defer output.Close()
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
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, caller := range waiting {
		close(caller)
	}
}

// ask sends a request line to the member's process and returns the response, or an empty string if
// none comes. It returns "refused" if the process is not running.
func (m *member) ask(call string) string {
	caller := make(chan string, 1)
	m.mu.Lock()
	if !m.IsRunning() {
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
	case <-time.After(10 * time.Second): // the process is frozen
		return ""
	}
}

func (m *member) kill() {
	m.power.Lock()
	defer m.power.Unlock()
	m.Kill()
}

// ensure starts the member's process if the member is switched on and is not running.
func (m *member) ensure() error {
	m.power.Lock()
	defer m.power.Unlock()
	if !m.isSwitchedOn() || m.IsRunning() {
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

// fill uses up all free space on the member's disk.
func (m *member) fill() {
	m.mu.Lock()
	m.isFull = true
	m.MayEnd(true) // Allow the process to exit: it cannot start on a full disk.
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
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isFull = false
}
