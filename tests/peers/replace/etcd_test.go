//go:build etcd

package replace

import (
	"path/filepath"
	"strings"
	"testing"
)

const etcdServer = "go.etcd.io/etcd/server/v3"

func TestEtcd(t *testing.T) {
	for _, version := range []string{"v3.7.4", "v3.6.17"} {
		t.Run(version, func(t *testing.T) {
			p := buildEtcd(t, version)
			theirs, ours := p.path("bin/upstream"), p.path("bin/raftcore")
			t.Run("first program", func(t *testing.T) { firstProgram(t, p.path("bin/first")) })
			t.Run("faults", func(t *testing.T) { faults(t, ours) })
			t.Run("handover", func(t *testing.T) { handover(t, theirs, ours) })
		})
	}
}

// buildEtcd builds an etcd server with etcd's raft, runs raftcore-replace, and then builds the
// server again, and also the guide's program.
func buildEtcd(t *testing.T, version string) project {
	p := emptyProject(t, "etcd-"+version)
	p.copyFrom(filepath.Join(root, "examples/core/etcd"))
	p.in("member").copyFrom("testdata/member")
	p.run("go", "mod", "init", "example.com/first")
	p.run("go", "get", etcdServer+"@"+version)
	p.run("go", "mod", "tidy")
	build := func(name, folder, implementation string) {
		p.run("go", "build", "-ldflags=-w", "-o", "bin/"+name, folder)
		expect(t, "the Raft of "+name, implementation, implementations(p.path("bin/"+name)))
	}
	build("upstream", "./member", "upstream")
	p.replace()
	build("raftcore", "./member", "raftcore")
	build("first", ".", "raftcore")
	return p
}

// firstProgram runs the guide's program in its own network namespace, because it uses etcd's fixed
// ports.
func firstProgram(t *testing.T, binary string) {
	const script = `ip link set lo up || exit 1
		"$0" 2>log & trap "kill $!" EXIT
		ask() { curl -sS --noproxy '*' --max-time 60 --retry 60 --retry-delay 1 --retry-all-errors \
			"http://127.0.0.1:2379/v3/kv/$1" -d "$2"; }
		ask put '{"key": "aw==", "value": "aGVsbG8="}' && ask range '{"key": "aw=="}'`
	p := project{t: t, folder: t.TempDir()}
	expectText(t, `"value":"aGVsbG8="`,
		p.run("unshare", "--map-root-user", "--net", "sh", "-c", script, binary))
}

func faults(t *testing.T, binary string) {
	c := startCluster(t, binary)
	c.awaitWrites(100)
	slowMember(c)

	leader := c.leader()
	leader.kill()
	c.awaitWrites(100)
	leader.start(binary)
	c.checkWrites("a kill and a restart of the leader")

	learner := c.addLearner(binary)
	c.await("the promotion", func() error {
		err := c.leader().post("cluster/member/promote", object{"ID": learner.id}, nil)
		if found := c.find(learner); found != nil && !found.IsLearner {
			return nil
		}
		return orNotYet(err)
	})
	learner.isUp.Store(true)
	// Without the new voter, the other two members are not a quorum of four.
	c.members[0].kill()
	c.awaitWrites(100)
	c.members[0].start(binary)
	c.checkWrites("the promotion of a learner")
}

// slowMember stops a follower until it needs a snapshot.
func slowMember(c *cluster) {
	slow := c.members[0]
	if slow == c.leader() {
		slow = c.members[1]
	}
	snapshots := func() int { return strings.Count(slow.read("log"), `"applied snapshot"`) }
	before := snapshots()
	// etcd does not compact its log for half a minute after it has sent any snapshot.
	c.await("a snapshot on the slow member", func() error {
		slow.isUp.Store(false)
		slow.process.Freeze()
		c.awaitWrites(800) // More than the 512 appends that can be in flight.
		slow.process.Thaw()
		slow.isUp.Store(true)
		c.checkWrites("the pause of a member")
		if snapshots() == before {
			return errNotYet
		}
		return nil
	})
}

// handover switches each data directory from etcd's raft to raftcore and back, while clients write.
func handover(t *testing.T, theirs, ours string) {
	c := startCluster(t, theirs)
	for _, binary := range []string{ours, theirs} {
		for _, m := range c.members {
			c.awaitWrites(60)
			m.kill()
			m.start(binary)
			c.checkWrites(m.name + " moved to " + filepath.Base(binary))
		}
	}
}
