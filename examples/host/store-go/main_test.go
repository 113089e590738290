package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const patience = 2 * time.Minute

// TestMain lets the test's own program run as a member.
func TestMain(m *testing.M) {
	if os.Getenv("STORE_MEMBER") == "" {
		os.Exit(m.Run())
	}
	// The pipe closes when the test ends, also by a panic.
	go func() { io.Copy(io.Discard, os.Stdin); os.Exit(1) }()
	main()
}

// freeAddress avoids the ports that outgoing connections could take while a member is down.
func freeAddress(t *testing.T, taken map[string]bool) string {
	for range 1000 {
		address := fmt.Sprint("127.0.0.1:", 10000+rand.N(20000))
		if listener, err := net.Listen("tcp", address); err == nil {
			listener.Close()
			if !taken[address] {
				taken[address] = true
				return address
			}
		}
	}
	t.Fatal("no port is free")
	return ""
}

type member struct {
	folder, url string
	arguments   []string
	process     *exec.Cmd
}

func (m *member) start(t *testing.T) {
	program, _ := os.Executable()
	m.process = exec.Command(program, m.arguments...)
	m.process.Dir, m.process.Stderr = m.folder, os.Stderr
	m.process.Env = append(os.Environ(), "STORE_MEMBER=1")
	if _, err := m.process.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := m.process.Start(); err != nil {
		t.Fatal(err)
	}
}

func (m *member) kill(t *testing.T) {
	m.process.Process.Kill()
	m.process.Wait()
	if m.process.ProcessState.Exited() {
		t.Errorf("%v ended by itself", m.arguments)
	}
}

// ask returns the status and the body of an answer, or 0 if there is none.
func (m *member) ask(method, path, body string) (int, string) {
	request, _ := http.NewRequest(method, m.url+path, strings.NewReader(body))
	answer, err := (&http.Client{Timeout: patience}).Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(text)
}

// expect repeats a request until the member can answer it, and checks that answer.
func (m *member) expect(t *testing.T, method, path string, wanted int, wantedText string) {
	t.Helper()
	var status int
	var text string
	waitFor(t, "an answer to "+path, func() bool {
		status, text = m.ask(method, path, "")
		return status != 0 && status != http.StatusServiceUnavailable
	})
	if status != wanted || !strings.Contains(text, wantedText) {
		t.Errorf("%s %s: %d %q; wanted %d %q", method, path, status, text, wanted, wantedText)
	}
}

func waitFor(t *testing.T, what string, isSo func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !isSo(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("waited in vain for", what)
		}
	}
}

// startThree starts a founder and two members that join it, and waits until all vote.
func startThree(t *testing.T) (members []*member) {
	folder, taken := t.TempDir(), map[string]bool{}
	for _, id := range []string{"1", "2", "3"} {
		web := freeAddress(t, taken)
		m := &member{folder: folder, url: "http://" + web}
		m.arguments = []string{"-id", id, "-raft", freeAddress(t, taken), "-http", web}
		if len(members) > 0 {
			m.arguments = append(m.arguments, "-join", members[0].url)
		}
		m.start(t)
		t.Cleanup(func() { m.kill(t) })
		members = append(members, m)
	}
	waitFor(t, "three voters", func() bool {
		_, status := members[0].ask("GET", "/status", "")
		return strings.Count(strings.ReplaceAll(status, " ", ""), `"is_voter":true`) == 3
	})
	return members
}

func TestAcknowledgedWritesSurviveKills(t *testing.T) {
	members := startThree(t)
	var written sync.Map
	var count atomic.Int64
	var hasEnded atomic.Bool
	var clients sync.WaitGroup
	stopClients := func() { hasEnded.Store(true); clients.Wait() }
	defer stopClients()
	for client, m := range members {
		clients.Go(func() {
			for i := 0; !hasEnded.Load(); i++ {
				path := fmt.Sprintf("/keys/%d-%d", client, i)
				if status, _ := m.ask("PUT", path, path); status == http.StatusOK {
					written.Store(path, true)
					count.Add(1)
				}
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	waitForWrites := func() {
		enough := count.Load() + 20
		waitFor(t, "writes", func() bool { return count.Load() >= enough })
	}
	waitForWrites()
	members[0].kill(t)
	waitForWrites() // Those that joined go on without the founder.
	members[1].kill(t)
	members[2].kill(t)
	for _, m := range members {
		m.start(t)
	}
	waitForWrites()
	stopClients()
	for path := range written.Range {
		members[rand.N(3)].expect(t, "GET", path.(string), http.StatusOK, path.(string))
	}
	members[1].expect(t, "PUT", "/keys/tea", http.StatusOK, "")
	members[2].expect(t, "DELETE", "/keys/tea", http.StatusOK, "")
	members[0].expect(t, "GET", "/keys/tea", http.StatusNotFound, "no such key")
	members[0].expect(t, "PUT", "/keys/%ff", http.StatusBadRequest, "command.Key")
	members[0].expect(t, "POST", "/members?id=4&address=nonsense", http.StatusBadRequest, "")
}

func TestRestoreReplacesTheState(t *testing.T) {
	var saved strings.Builder
	restored := store{"old": nil}
	if err := (store{"tea": []byte("green")}).Save(&saved); err != nil {
		t.Fatal(err)
	}
	err := restored.Restore(strings.NewReader(saved.String()))
	if err != nil || len(restored) != 1 || string(restored["tea"]) != "green" {
		t.Errorf("%q, %v", restored, err)
	}
}
