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

// operator changes the membership and wipes disks, one action at a time, while faults are injected.
// A majority of the voters always keep their data folders. An action is complete when every voter's
// status shows the action's result.
type operator struct {
	*cluster
	random *rand.Rand // chooses the operator's actions and the hosts that they affect
	// Chooses the voter that each request is sent to. It is separate from `random` because the
	// number of retries depends on the faults. With a shared generator, the same seed could produce
	// different actions.
	asking *rand.Rand
	// The highest member number (Raft node id) assigned so far. A host that joins must get a higher
	// one.
	lastMember int
}

var actions = map[string]func(*operator) error{
	"added":    (*operator).add,
	"removed":  (*operator).remove,
	"replaced": (*operator).replace,
	"wiped":    (*operator).wipe,
}

// The possible orders of the operator's actions in one round. Each order begins and ends with three
// voters, and wipes no disk while there are only two voters.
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

// operate runs rounds, each of which performs all of the operator's actions. It runs at least count
// rounds, and continues until length has elapsed.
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
		// Check whether the member is already removed. An earlier attempt with an unknown outcome
		// may have removed it, in which case all later attempts are rejected.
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
	// Stop sending the operator's calls to the leaving member. The "replace" call below may be
	// retried after that member was removed, and a removed member cannot serve it.
	o.setVoters(without(o.currentVoters(), leaver))
	call := fmt.Sprint("replace ", leaver.number, " ", joiner.number, " ", joiner.address)
	if err := o.repeat(call, joiner); err != nil {
		return err
	}
	o.retire(leaver)
	return o.verify(joiner)
}

// wipe deletes a voter's data folder, and repairs the member as the guide describes: the host runs
// on the empty folder and is added to the group again.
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
	err := o.await(fmt.Sprint("detecting the lost disk of host ", victim.number), func() bool {
		return slices.ContainsFunc(status(o.anyVoter()), isLost)
	})
	if err != nil {
		return err
	}
	return o.admit(victim)
}

// startSpare starts a host that is not a member. The host starts on an empty data folder, or on the
// data folder that it had before its removal.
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

// retire removes a host from the operator's list of voters and switches it off at once. The host is
// not restarted.
func (o *operator) retire(m *member) {
	o.setVoters(without(o.currentVoters(), m))
	m.switchOff()
}

// repeat sends the operator command `call` to voters until it succeeds. joiner is the host that is
// being added. That host stops if it learns of an earlier removal from the group, so repeat
// restarts it if necessary before each attempt.
func (o *operator) repeat(call string, joiner *member) error {
	return o.await(call, func() bool {
		restartIfRemoved(joiner)
		return strings.HasPrefix(o.anyVoter().ask(call), "ok")
	})
}

// restartIfRemoved restarts a host if it has stopped with an error that contains "restart it". A
// host stops with that error when it learns that it had been removed from the group.
func restartIfRemoved(m *member) {
	if strings.Contains(m.ask("stopped"), "restart it") {
		m.kill()
		// Ignore a failed start. The loop that injects faults tries to start the host again after
		// its next step, and reports any error.
		_ = m.ensure()
	}
}

// verify waits until all expected voters report a membership that consists of exactly those voters.
// They are the current voters, plus joiner if it is not nil. joiner must have a new member number
// (Raft node id). verify does not change the membership.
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
		err := o.await(fmt.Sprint("verifying the membership on host ", m.number), func() bool {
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

// currentMembers returns the members in a host's status, after a linearizable read has ensured that
// the host is up to date. It returns nil on failure.
func currentMembers(m *member) []shown {
	if !strings.HasPrefix(m.ask("get none"), "ok") {
		return nil
	}
	return status(m)
}

// status returns the members listed in the status of m's host, or nil if that host does not
// respond.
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
