package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftcore/raftcore/tests/support/go/processes"
)

// operator changes members and wipes disks, one action at a time, during the faults. A majority of
// the voters always keeps its folders. An action is complete when every voter shows its result.
type operator struct {
	*cluster
	random *rand.Rand // chooses the actions and their hosts
	asking *rand.Rand // chooses whom to ask, as often as the faults make it necessary
	// The highest member number so far. A host that joins must get a higher one.
	lastMember int
}

var actions = map[string]func(*operator) error{
	"added":    (*operator).add,
	"removed":  (*operator).remove,
	"replaced": (*operator).replace,
	"wiped":    (*operator).wipe,
}

// The possible orders of the operator's actions in one round. Each begins and ends with three
// voters, and wipes no disk while there are only two.
var rounds = [][]string{
	{"wiped", "added", "replaced", "removed"},
	{"added", "wiped", "removed", "replaced"},
	{"replaced", "wiped", "removed", "added"},
	{"removed", "replaced", "added", "wiped"},
}

// shown is a member as it appears in a host's status.
type shown struct {
	host   int
	member int
	role   string
}

// operate runs count rounds, each with all of the operator's actions, and further rounds until the
// duration length has passed.
func operate(c *cluster, seed uint64, count int, length time.Duration) error {
	o := &operator{cluster: c, lastMember: founders,
		random: rand.New(rand.NewPCG(seed, clients+1)),
		asking: rand.New(rand.NewPCG(seed, clients+2))}
	until := time.Now().Add(length)
	for round := 0; round < count || time.Now().Before(until); round++ {
		for _, name := range rounds[o.random.IntN(len(rounds))] {
			if err := actions[name](o); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			o.count(name)
			time.Sleep(time.Duration(o.random.IntN(500)) * time.Millisecond)
		}
	}
	return nil
}

func (o *operator) anyVoter() *member { return pick(o.asking, o.currentVoters()) }

func (o *operator) add() error {
	joiner, err := o.startSpare()
	if err != nil {
		return err
	}
	return o.admit(joiner)
}

func (o *operator) remove() error {
	leaver := pick(o.random, o.currentVoters())
	call := fmt.Sprint("remove ", leaver.number)
	isLeaver := func(s shown) bool { return s.host == leaver.number }
	err := o.await(call, func() bool {
		m := o.anyVoter()
		if strings.HasPrefix(m.ask(call), "ok") {
			return true
		}
		// An attempt with an unknown outcome may have removed the member. Then all later attempts
		// are rejected.
		members := currentMembers(m)
		return len(members) > 0 && !slices.ContainsFunc(members, isLeaver)
	})
	if err != nil {
		return err
	}
	o.retire(leaver)
	return o.verify(nil)
}

func (o *operator) replace() error {
	joiner, err := o.startSpare()
	if err != nil {
		return err
	}
	leaver := pick(o.random, o.currentVoters())
	// Do not ask the leaving member to remove itself: after its removal it could not retry.
	o.setVoters(without(o.currentVoters(), leaver))
	call := fmt.Sprint("replace ", leaver.number, " ", joiner.number, " ", joiner.address)
	if err := o.repeat(call, joiner); err != nil {
		return err
	}
	o.retire(leaver)
	return o.verify(joiner)
}

// wipe empties a voter's disk, and repairs the member as the guide says: keep it running, and add
// it again.
func (o *operator) wipe() error {
	victim := pick(o.random, o.currentVoters())
	o.retire(victim)
	if _, err := os.Stat(victim.folder()); err != nil {
		return err
	}
	if err := os.RemoveAll(victim.folder()); err != nil {
		return err
	}
	if err := victim.switchOn(); err != nil {
		return err
	}
	isLost := func(s shown) bool { return s.host == victim.number && s.role == "lost" }
	err := o.await(fmt.Sprint("showing the loss of host ", victim.number), func() bool {
		return slices.ContainsFunc(status(o.anyVoter()), isLost)
	})
	if err != nil {
		return err
	}
	return o.admit(victim)
}

// startSpare starts a host that is not a member: on an empty folder, or on its folder from before
// its removal.
func (o *operator) startSpare() (*member, error) {
	spare := pick(o.random, without(o.members, o.currentVoters()...))
	if o.random.IntN(2) == 0 {
		if err := os.RemoveAll(spare.folder()); err != nil {
			return nil, err
		}
	}
	return spare, spare.switchOn()
}

func (o *operator) admit(joiner *member) error {
	if err := o.repeat(fmt.Sprint("add ", joiner.number, " ", joiner.address), joiner); err != nil {
		return err
	}
	if err := o.repeat(fmt.Sprint("wait ", joiner.number), joiner); err != nil {
		return err
	}
	return o.verify(joiner)
}

// retire switches a host off at once, so that it is not restarted.
func (o *operator) retire(m *member) {
	o.setVoters(without(o.currentVoters(), m))
	m.switchOff()
}

// repeat sends a command about a joining host to any voter, until the command succeeds.
func (o *operator) repeat(call string, joiner *member) error {
	return o.await(call, func() bool {
		restartIfRemoved(joiner)
		return strings.HasPrefix(o.anyVoter().ask(call), "ok")
	})
}

// restartIfRemoved restarts a host that has learned of its earlier removal, as the host's error
// message instructs.
func restartIfRemoved(m *member) {
	if strings.Contains(m.ask("stopped"), "restart it") {
		m.kill()
		// On an error, the fault loop retries the start after its next step, and reports the error.
		_ = m.ensure()
	}
}

// verify waits until the voters and the joining host, if there is one, show each other as the only
// members, all as voters, and the joining host under a new member number. It does not change the
// membership.
func (o *operator) verify(joiner *member) error {
	voters := o.currentVoters()
	if joiner != nil {
		voters = append(slices.Clone(voters), joiner)
	}
	isWrong := func(s shown) bool {
		isExpected := slices.Contains(voters, o.members[s.host-1])
		isOld := joiner != nil && s.host == joiner.number && s.member <= o.lastMember
		return !isExpected || isOld || s.role != "voter"
	}
	var members []shown
	for _, m := range voters {
		err := o.await(fmt.Sprint("showing the result on host ", m.number), func() bool {
			if joiner != nil {
				restartIfRemoved(joiner)
			}
			members = status(m)
			return len(members) == len(voters) && !slices.ContainsFunc(members, isWrong)
		})
		if err != nil {
			return err
		}
	}
	for _, s := range members {
		o.lastMember = max(o.lastMember, s.member)
	}
	o.setVoters(voters)
	return nil
}

func (o *operator) await(what string, isDone func() bool) error {
	if processes.Await(isDone) {
		return nil
	}
	views := ""
	for _, m := range o.switchedOn() {
		views += fmt.Sprintf("\nhost %d shows %v; see %s", m.number, status(m), m.Log)
	}
	return fmt.Errorf("%s has not succeeded in %v%s", what, processes.Patience, views)
}

func (o *operator) setVoters(voters []*member) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.voters = voters
}

// currentMembers returns the members that a host shows just after it has caught up, or nil.
func currentMembers(m *member) []shown {
	if !strings.HasPrefix(m.ask("get none"), "ok") {
		return nil
	}
	return status(m)
}

// status returns the members that a host shows, or nil if it does not respond.
func status(m *member) []shown {
	var members []shown
	for _, word := range strings.Fields(m.ask("members")) {
		if parts := strings.Split(word, ":"); len(parts) == 3 {
			host, _ := strconv.Atoi(parts[0])
			number, _ := strconv.Atoi(parts[1])
			members = append(members, shown{host, number, parts[2]})
		}
	}
	return members
}

func without(members []*member, others ...*member) []*member {
	isOther := func(m *member) bool { return slices.Contains(others, m) }
	return slices.DeleteFunc(slices.Clone(members), isOther)
}
