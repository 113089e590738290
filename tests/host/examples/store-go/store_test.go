// Package store tests examples/host/store-go by running it as three processes and killing them. The
// script bindings/go/run runs this test.
package store

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftcore/raftcore/tests/support/go/processes"
)

type member struct {
	processes.Process
	folder, url string
	arguments   []string
}

func (m *member) start(t *testing.T) {
	command := exec.Command("./store", m.arguments...)
	command.Dir = m.folder
	if err := m.Start(command); err != nil {
		t.Fatal(err)
	}
}

// ask returns the status and the body of a response. The status is 0 if no response came.
func (m *member) ask(method, path, body string) (int, string) {
	request, _ := http.NewRequest(method, m.url+path, strings.NewReader(body))
	answer, err := (&http.Client{Timeout: processes.Patience}).Do(request)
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

// expect retries a request until the member can serve it, and checks the response.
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
	if !processes.Await(isSo) {
		t.Fatal("timed out waiting for", what)
	}
}

// startThree starts a first member and two members that join it, and waits until all are voters.
func startThree(t *testing.T) (members []*member) {
	folder := t.TempDir()
	build := exec.Command("go", "build", "-C", "../../../../examples/host/store-go",
		"-o", filepath.Join(folder, "store"))
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	for _, id := range []string{"1", "2", "3"} {
		web := processes.FreeAddress()
		m := &member{folder: folder, url: "http://" + web}
		m.Log = filepath.Join(folder, id+".log")
		m.arguments = []string{"-id", id, "-raft", processes.FreeAddress(), "-http", web}
		if len(members) > 0 {
			m.arguments = append(m.arguments, "-join", members[0].url)
		}
		m.start(t)
		t.Cleanup(func() {
			m.Kill()
			if err := m.Err(); err != nil {
				t.Error(err)
			} else if t.Failed() {
				t.Log(m.Tail())
			}
		})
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
	members[0].Kill()
	// The member that created the group is down. The two members that joined later must keep
	// accepting writes.
	waitForWrites()
	members[1].Kill()
	members[2].Kill()
	for _, m := range members {
		m.start(t)
	}
	waitForWrites()
	stopClients()
	for path := range written.Range {
		for _, m := range members {
			m.expect(t, "GET", path.(string), http.StatusOK, path.(string))
		}
	}
	members[1].expect(t, "PUT", "/keys/tea", http.StatusOK, "")
	members[2].expect(t, "DELETE", "/keys/tea", http.StatusOK, "")
	members[0].expect(t, "GET", "/keys/tea", http.StatusNotFound, "no such key")
	members[0].expect(t, "PUT", "/keys/%ff", http.StatusBadRequest, "command.Key")
	members[0].expect(t, "POST", "/members?id=4&address=nonsense", http.StatusBadRequest, "")
}
