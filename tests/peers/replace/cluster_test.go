//go:build etcd

package replace

// A cluster of etcd processes on loopback, with clients that write through its JSON gateway.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftcore/raftcore/tests/support/go/processes"
)

type object = map[string]any

var (
	errNotYet = errors.New("not yet")
	client    = http.Client{
		Timeout: 10 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: writers},
	}
)

const writers = 8

func orNotYet(err error) error { return cmp.Or(err, errNotYet) }

type member struct {
	project
	process                      processes.Process
	name, id, clientURL, peerURL string
	// Whether clients send requests to this member.
	isUp atomic.Bool
}

type cluster struct {
	t *testing.T
	// mu guards members and written. Only the test's goroutine changes members.
	mu      sync.Mutex
	members []*member
	// The keys whose writes were acknowledged. The value of each key equals the key.
	written []string
}

func startCluster(t *testing.T, binary string) *cluster {
	c := &cluster{t: t}
	for range 3 {
		c.newMember()
	}
	for _, m := range c.members {
		c.configure(m, "new")
		m.start(binary)
	}
	var clients sync.WaitGroup
	for writer := range writers {
		clients.Go(func() { c.write(t.Context(), writer) })
	}
	t.Cleanup(clients.Wait)
	return c
}

func (c *cluster) newMember() *member {
	m := &member{project: project{t: c.t, folder: c.t.TempDir()},
		name:      fmt.Sprint("member", len(c.members)+1),
		clientURL: processes.FreeURL(), peerURL: processes.FreeURL()}
	m.process.Log = m.path("log")
	c.t.Cleanup(func() {
		m.kill()
		if c.t.Failed() {
			c.t.Log(m.name, m.process.Tail())
		}
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members = append(c.members, m)
	return m
}

func (c *cluster) configure(m *member, state string) {
	var peers []string
	for _, peer := range c.members {
		peers = append(peers, peer.name+"="+peer.peerURL)
	}
	m.write("config.json", string(must(json.Marshal(object{
		"name": m.name, "data-dir": m.path("data"),
		"listen-client-urls": m.clientURL, "advertise-client-urls": m.clientURL,
		"listen-peer-urls": m.peerURL, "initial-advertise-peer-urls": m.peerURL,
		"initial-cluster": strings.Join(peers, ","), "initial-cluster-state": state,
	}))))
}

func (m *member) start(binary string) {
	check(m.t, m.process.Start(m.command(binary, "config.json")))
	m.isUp.Store(true)
}

func (m *member) kill() {
	m.isUp.Store(false)
	m.process.Kill()
}

func (m *member) post(call string, request object, result any) error {
	response, err := client.Post(m.clientURL+"/v3/"+call, "application/json",
		bytes.NewReader(must(json.Marshal(request))))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", call, body)
	case result == nil:
		return nil
	}
	return json.Unmarshal(body, result)
}

// write keeps writing new keys, each through a randomly chosen member, until ctx is cancelled.
func (c *cluster) write(ctx context.Context, writer int) {
	for n := 0; ctx.Err() == nil; n++ {
		c.mu.Lock()
		m := c.members[rand.IntN(len(c.members))]
		c.mu.Unlock()
		key := fmt.Appendf(nil, "k%d/%d", writer, n)
		if m.isUp.Load() && m.post("kv/put", object{"key": key, "value": key}, nil) == nil {
			c.mu.Lock()
			c.written = append(c.written, string(key))
			c.mu.Unlock()
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (c *cluster) acknowledged() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.written)
}

// await retries a function until it succeeds.
func (c *cluster) await(what string, try func() error) {
	c.t.Helper()
	var err error
	if !processes.Await(func() bool { err = try(); return err == nil }) {
		c.t.Fatalf("waiting for %s: %v", what, err)
	}
}

func (c *cluster) awaitWrites(more int) {
	c.t.Helper()
	goal := len(c.acknowledged()) + more
	c.await("writes", func() error {
		if missing := goal - len(c.acknowledged()); missing > 0 {
			return fmt.Errorf("%d of %d are missing", missing, more)
		}
		return nil
	})
}

// checkWrites checks that a linearizable read on each member returns every acknowledged write.
func (c *cluster) checkWrites(after string) {
	c.t.Helper()
	var keys []string
	for _, m := range c.members {
		var read struct{ Kvs []struct{ Key, Value []byte } }
		c.await("a read on "+m.name, func() error {
			keys = c.acknowledged()
			return m.post("kv/range", object{"key": []byte("k"), "range_end": []byte("l")}, &read)
		})
		values := map[string]string{}
		for _, kv := range read.Kvs {
			values[string(kv.Key)] = string(kv.Value)
		}
		for _, key := range keys {
			expect(c.t, fmt.Sprintf("after %s, %s on %s", after, key, m.name), key, values[key])
		}
	}
	c.t.Logf("after %s, every member has all %d acknowledged writes", after, len(keys))
}

func (c *cluster) leader() (leader *member) {
	c.t.Helper()
	c.await("a leader", func() error {
		for _, m := range c.members {
			var status struct {
				Leader string
				Header struct {
					ID string `json:"member_id"`
				}
			}
			if m.isUp.Load() && m.post("maintenance/status", object{}, &status) == nil &&
				status.Leader == status.Header.ID {
				leader = m
				return nil
			}
		}
		return errNotYet
	})
	return leader
}

type listed struct {
	ID        string
	PeerURLs  []string
	IsLearner bool
}

// find returns a member's entry in the leader's member list, or nil.
func (c *cluster) find(m *member) *listed {
	var list struct{ Members []*listed }
	if c.leader().post("cluster/member/list", object{}, &list) != nil {
		return nil
	}
	for _, found := range list.Members {
		if slices.Contains(found.PeerURLs, m.peerURL) {
			return found
		}
	}
	return nil
}

func (c *cluster) addLearner(binary string) *member {
	m := c.newMember()
	c.await("a new learner", func() error {
		err := c.leader().post("cluster/member/add",
			object{"peerURLs": []string{m.peerURL}, "isLearner": true}, nil)
		found := c.find(m)
		if found == nil {
			return orNotYet(err)
		}
		m.id = found.ID
		expect(c.t, "the new member is a learner", true, found.IsLearner)
		return nil
	})
	// Wait until all existing members have applied the membership change, because the new member
	// may ask any of them for the member list.
	for _, other := range c.members[:len(c.members)-1] {
		c.await("a read on "+other.name, func() error {
			return other.post("kv/range", object{"key": []byte("k")}, nil)
		})
	}
	c.configure(m, "existing")
	m.start(binary)
	// Do not send client requests to the new member, because a learner accepts no writes.
	m.isUp.Store(false)
	return m
}
