// Package processes starts, signals and kills the members of test clusters on Linux, chooses their
// ports, and waits for them.
package processes

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Patience is the timeout of every wait. It is so long that only a hanging test reaches it, even on
// a busy machine.
const Patience = 3 * time.Minute

// Await waits until a condition holds. It returns false if the condition does not hold within
// [Patience].
func Await(isSo func() bool) bool {
	for end := time.Now().Add(Patience); !isSo(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// Process is a member's process, which can be started again after it has ended. It is safe for
// concurrent use.
type Process struct {
	Log string // the file to which the process's output is appended

	mu      sync.Mutex
	last    *run
	mayEnd  bool
	failure error
}

// run is one execution of a Process, from its start to its exit.
type run struct {
	command  *exec.Cmd
	ended    chan struct{}
	isEnding bool // Kill or Stop was called
}

// starter runs functions on an OS thread that never exits. Child processes are started there,
// because the kernel sends Pdeathsig as soon as the parent thread exits, even if the parent process
// lives on.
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

// Start runs command as a child process. The kernel kills the child if this program exits or
// crashes. Standard error goes to the log, and so does standard output unless the caller has set
// it.
func (p *Process) Start(command *exec.Cmd) error {
	log, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	command.Stderr = log
	if command.Stdout == nil {
		command.Stdout = log
	}
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	starter <- func() { started <- command.Start() }
	if err := <-started; err != nil {
		return err
	}
	r := &run{command: command, ended: make(chan struct{})}
	p.locked(func() { p.last = r })
	go func() {
		defer close(r.ended)
		_ = command.Wait()
		p.locked(func() {
			if !r.isEnding && !p.mayEnd {
				p.failure = errors.Join(p.failure,
					fmt.Errorf("ended by itself (%v): %s", command.ProcessState, p.Tail()))
			}
		})
	}()
	return nil
}

func (p *Process) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *Process) lastRun() (r *run) {
	p.locked(func() { r = p.last })
	return r
}

func (r *run) isRunning() bool {
	if r == nil {
		return false
	}
	select {
	case <-r.ended:
		return false
	default:
		return true
	}
}

func (r *run) signal(signal syscall.Signal) {
	if r.isRunning() {
		_ = syscall.Kill(-r.command.Process.Pid, signal)
	}
}

// IsRunning says whether the process was started and has not ended.
func (p *Process) IsRunning() bool { return p.lastRun().isRunning() }

// Pid is the id of the process that was started last.
func (p *Process) Pid() int { return p.lastRun().command.Process.Pid }

// Freeze suspends the process until Thaw.
func (p *Process) Freeze() { p.lastRun().signal(syscall.SIGSTOP) }

// Thaw resumes a frozen process.
func (p *Process) Thaw() { p.lastRun().signal(syscall.SIGCONT) }

// Kill ends the process if it runs, and returns when its files and ports are free.
func (p *Process) Kill() {
	if r := p.end(syscall.SIGKILL); r != nil {
		<-r.ended
	}
}

// Stop asks a started process to exit. It returns an error unless the process exits with code 0.
func (p *Process) Stop() error {
	r := p.end(syscall.SIGTERM)
	if !Await(func() bool { return !r.isRunning() }) {
		return fmt.Errorf("does not stop: %s", p.Tail())
	}
	if state := r.command.ProcessState; !state.Success() {
		return fmt.Errorf("stopped with %v: %s", state, p.Tail())
	}
	return nil
}

func (p *Process) end(signal syscall.Signal) *run {
	r := p.lastRun()
	if r != nil {
		p.locked(func() { r.isEnding = true })
		r.signal(signal)
	}
	return r
}

// MayEnd sets whether the process is allowed to exit by itself from now on.
func (p *Process) MayEnd(may bool) { p.locked(func() { p.mayEnd = may }) }

// Err returns an error that lists every unexpected exit of the process, or nil.
func (p *Process) Err() (err error) {
	p.locked(func() { err = p.failure })
	return err
}

// Tail returns the path of the process's log file and the file's last lines.
func (p *Process) Tail() string {
	text, _ := os.ReadFile(p.Log)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return p.Log + "\n" + strings.Join(lines[max(0, len(lines)-20):], "\n")
}
