//go:build etcd

package replace

import (
	"path/filepath"
	"strings"
	"testing"
)

const etcdServer = "go.etcd.io/etcd/server/v3"

func TestEtcdServerOnRaftcoreSurvivesFaultsAndLibrarySwitches(t *testing.T) {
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

// buildEtcd builds an etcd server twice: with etcd's raft, and again after running
// raftcore-replace. It also builds the example in examples/core/etcd.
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

// firstProgram runs the example from examples/core/etcd. The example listens on etcd's fixed ports,
// so it gets its own network namespace.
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
	// Kill one of the four voters. Writes then need the promoted learner, because the other two
	// voters are not a quorum.
	c.members[0].kill()
	c.awaitWrites(100)
	c.members[0].start(binary)
	c.checkWrites("the promotion of a learner")
}

// slowMember pauses a follower until it is so far behind that it needs a snapshot.
func slowMember(c *cluster) {
	slow := c.members[0]
	if slow == c.leader() {
		slow = c.members[1]
	}
	snapshots := func() int { return strings.Count(slow.read("log"), `"applied snapshot"`) }
	before := snapshots()
	// Retry until the slow member needs a snapshot. This can take several attempts, because etcd
	// does not compact its log for half a minute after it has sent any snapshot.
	c.await("a snapshot on the slow member", func() error {
		slow.isUp.Store(false)
		slow.process.Freeze()
		c.awaitWrites(800) // 800 writes exceed etcd's limit of 512 in-flight appends.
		slow.process.Thaw()
		slow.isUp.Store(true)
		c.checkWrites("pausing and resuming a follower")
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
