package raft

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Environment variables that make this test binary run a helper program as a child process.
const (
	programVariable = "RAFTCORE_TEST_PROGRAM"
	folderVariable  = "RAFTCORE_TEST_FOLDER"
)

// TestProgram is the entry point of the child process.
func TestProgram(t *testing.T) {
	programs := map[string]func(t *testing.T, path string){
		"count": countForever, "fill": fillTheDisk, "fail": surviveAFailedWrite,
		"slow": tickDuringAWrite,
	}
	run := programs[os.Getenv(programVariable)]
	if run == nil {
		t.Skip("this is a helper that other tests run as a child process")
	}
	run(t, os.Getenv(folderVariable))
}

// program returns the command that runs a helper program. `before` is an optional wrapper command,
// such as strace.
func program(name, path string, before ...string) *exec.Cmd {
	args := append(before, os.Args[0], "-test.run=^TestProgram$", "-test.timeout=60s")
	command := exec.Command(args[0], args[1:]...)
	command.Env = append(os.Environ(), programVariable+"="+name, folderVariable+"="+path)
	if len(before) > 0 {
		// Disable AddressSanitizer's leak check, which fails in a process that is being traced.
		command.Env = append(command.Env, "ASAN_OPTIONS=detect_leaks=0")
	}
	return command
}

func runProgram(t *testing.T, command *exec.Cmd) {
	t.Helper()
	if out, err := command.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// countForever proposes increasing numbers, and prints each one once it is durable and committed.
func countForever(t *testing.T, path string) {
	l := newLoner(t, openStorage(t, path))
	for i := len(l.applied); ; i++ {
		l.propose(t, fmt.Sprint(i))
		if _, err := fmt.Println("applied", i); err != nil {
			return // The parent process has exited.
		}
	}
}

func TestKilledProcessLosesNothingThatItConfirmed(t *testing.T) {
	path, next := t.TempDir(), 0
	for range 3 {
		child := program("count", path)
		out, err := child.StdoutPipe()
		must(t, err)
		must(t, child.Start())
		lines := bufio.NewScanner(out)
		for confirmed := 0; confirmed < 30 && lines.Scan(); confirmed++ {
			number, err := strconv.Atoi(lines.Text()[len("applied "):])
			if err != nil || number < next {
				t.Errorf("%q after %d", lines.Text(), next)
			}
			next = number + 1
		}
		if _, err := OpenStorage(path, nil); !errors.Is(err, ErrLocked) {
			t.Errorf("opening a storage that another process has open returned %v, want ErrLocked",
				err)
		}
		must(t, child.Process.Kill())
		_ = child.Wait()
	}
	l := newLoner(t, openStorage(t, path))
	if len(l.applied) < next || next < 90 {
		t.Errorf("%d entries survived the kill; the child had confirmed %d, and should confirm "+
			"at least 90", len(l.applied), next)
	}
	for i, text := range l.applied {
		if text != fmt.Sprint(i) {
			t.Fatalf("%q is at %d", text, i)
		}
	}
}

// fillTheDisk proposes until the disk is full, frees some space, and continues.
func fillTheDisk(t *testing.T, path string) {
	ballast := filepath.Join(path, "ballast")
	must(t, os.WriteFile(ballast, make([]byte, 100_000), 0o600))
	options := &FolderOptions{Logger: discard, SegmentBytes: 32 << 10, ReserveBytes: 32 << 10}
	storage, err := OpenStorage(filepath.Join(path, "log"), options)
	must(t, err)
	folder, err := storage.Folder()
	must(t, err)
	l := newLoner(t, storage)
	wasShort := false
	var rd Ready
	for count := 0; ; count++ {
		status, err := folder.Status()
		must(t, err)
		wasShort = wasShort || status.IsSpaceShort
		must(t, l.Propose(make([]byte, 900)))
		rd = l.Ready()
		if err = storage.Persist(rd); err != nil {
			if !errors.Is(err, ErrDiskFull) || !wasShort || count < 10 {
				t.Fatalf("want ErrDiskFull after a low space warning; after %d entries got %v, "+
					"low space reported: %v", count, err, wasShort)
			}
			break
		}
		l.Advance(rd)
		l.settle(t)
	}
	if err := folder.Sync(); !errors.Is(err, ErrDiskFull) {
		t.Errorf("Sync on a full disk returned %v, want ErrDiskFull", err)
	}
	must(t, os.Remove(ballast))
	must(t, storage.Persist(rd))
	l.Advance(rd)
	l.settle(t)
	l.propose(t, "after")
	want := len(l.applied)
	must(t, folder.Close())
	l.close(t)
	storage, err = OpenStorage(filepath.Join(path, "log"), options)
	must(t, err)
	if l = newLoner(t, storage); len(l.applied) != want || l.applied[want-1] != "after" {
		t.Errorf("the log changed across the restart: %d entries after it, %d before",
			len(l.applied), want)
	}
	l.close(t)
}

func TestFullDiskLosesNothing(t *testing.T) {
	if _, err := exec.LookPath("unshare"); err != nil {
		skipVisibly(t, "this test needs the unshare command from util-linux")
	}
	// Mount a 400 KB file system that only the child process can see.
	path := t.TempDir()
	runProgram(t, program("fill", path, "unshare", "--map-root-user", "--mount", "sh", "-c",
		`mount -t tmpfs -o size=400k none "$1" && shift && exec "$@"`, "sh", path))
}

// surviveAFailedWrite proposes until a write fails, reopens the folder, and continues.
func surviveAFailedWrite(t *testing.T, path string) {
	// Stay on one thread. strace injects the failure by counting writes per thread, so moving to
	// another thread would cause a second failure.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	l := newLoner(t, openStorage(t, path))
	var confirmed int
	for {
		must(t, l.Propose(fmt.Append(nil, len(l.applied))))
		rd := l.Ready()
		if err := l.storage.Persist(rd); err != nil {
			if !errors.Is(err, ErrStorageStopped) {
				t.Fatal(err)
			}
			break
		}
		l.Advance(rd)
		l.settle(t)
		if confirmed = len(l.applied); confirmed > 1000 {
			t.Fatal("no write failed, although a failure was injected")
		}
	}
	if err := l.storage.SetHardState(&pb.HardState{}); !errors.Is(err, ErrStorageStopped) {
		t.Errorf("the storage still works after a failed write: %v", err)
	}
	l.close(t)
	l = newLoner(t, openStorage(t, path))
	if count := len(l.applied); count != confirmed && count != confirmed+1 {
		t.Errorf("%d entries survived the failed write, %d were confirmed", count, confirmed)
	}
}

func TestFailedWriteStopsTheStorage(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		skipVisibly(t, "it needs strace")
	}
	path := t.TempDir()
	must(t, openStorage(t, path).Close())
	runProgram(t, program("fail", path, "strace", "-f", "-o", filepath.Join(t.TempDir(), "trace"),
		"-P", filepath.Join(path, "0000000001.log"), "-e", "inject=pwritev2:error=EIO:when=40"))
}

// tickDuringAWrite counts the ticks that pass while a slow disk writes a Ready.
func tickDuringAWrite(t *testing.T, path string) {
	l := newLoner(t, openStorage(t, path))
	must(t, l.Propose([]byte("one")))
	rd := l.Ready()
	written := make(chan error, 1)
	go func() { written <- l.storage.Persist(rd) }()
	for ticks := 0; ; ticks++ {
		select {
		case err := <-written:
			must(t, err)
			if ticks < 10 {
				t.Errorf("only %d ticks passed while the disk was busy, want at least 10", ticks)
			}
			return
		default:
			l.Tick()
			time.Sleep(time.Millisecond)
		}
	}
}

func TestNodeKeepsTickingWhileTheDiskIsBusy(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		skipVisibly(t, "it needs strace")
	}
	path := t.TempDir()
	must(t, openStorage(t, path).Close())
	runProgram(t, program("slow", path, "strace", "-f", "-o", filepath.Join(t.TempDir(), "trace"),
		"-P", filepath.Join(path, "0000000001.log"), "-e", "inject=pwritev2:delay_enter=300000"))
}
