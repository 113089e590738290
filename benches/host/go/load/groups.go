package load

import (
	"bytes"
	"fmt"
	"strconv"
	"sync"
	"time"
)

const (
	// slow is the prefix of a command or query that makes the state machine sleep. The number of
	// seconds follows the prefix.
	slow = "sleep "
	// pace is the interval between the timed calls of the benchmark command "beside".
	pace = 2 * time.Millisecond
)

// Groups is a [Node] with many groups. It supports the benchmark commands "open", "leaders",
// "spread" and "beside", which benches/host/groups.rs describes.
type Groups interface {
	ID() uint64
	Open(group uint64) error
	Leader(group uint64) uint64 // returns zero if the group has no leader
	WriteTo(group uint64, command []byte) error
	Query(group uint64, query []byte) error
}

// SleepIfAsked sleeps if data has the form "sleep SECONDS". The state machine of a [Groups] node
// calls it for each command and query.
func SleepIfAsked(data []byte) {
	if text, isSlow := bytes.CutPrefix(data, []byte(slow)); isSlow {
		seconds, _ := strconv.ParseFloat(string(text), 64)
		time.Sleep(duration(seconds))
	}
}

// manyGroups is a [Groups] node together with its open groups, which are numbered 1 to count.
type manyGroups struct {
	Groups
	count uint64
}

func (m *manyGroups) obey(order, rest string) any {
	var seconds float64
	switch order {
	case "open":
		_, _ = fmt.Sscan(rest, &m.count)
		for group := range m.count {
			if err := m.Open(group + 1); err != nil {
				panic(err)
			}
		}
		return true
	case "leaders":
		dead, _ := strconv.ParseUint(rest, 10, 64)
		m.waitForLeaders(dead)
		return len(m.led())
	case "spread":
		var flight, length int
		_, _ = fmt.Sscan(rest, &flight, &length, &seconds)
		return m.spread(flight, make([]byte, length), seconds)
	default:
		var kind string
		_, _ = fmt.Sscan(rest, &kind, &seconds)
		return m.beside(kind, seconds)
	}
}

// waitForLeaders waits until every group has a leader whose id is not `dead`. It checks all groups
// repeatedly, until one whole pass needs no waiting.
func (m *manyGroups) waitForLeaders(dead uint64) {
	for hasWaited := true; hasWaited; {
		hasWaited = false
		for group := uint64(1); group <= m.count; group++ {
			for leader := m.Leader(group); leader == 0 || leader == dead; leader = m.Leader(group) {
				hasWaited = true
				time.Sleep(10 * time.Millisecond)
			}
		}
	}
}

func (m *manyGroups) led() (groups []uint64) {
	for group := uint64(1); group <= m.count; group++ {
		if m.Leader(group) == m.ID() {
			groups = append(groups, group)
		}
	}
	return groups
}

func (m *manyGroups) spread(flight int, command []byte, seconds float64) map[string]any {
	groups, callers := m.led(), make([]caller, flight)
	for i := range callers {
		position := i * len(groups) / flight
		callers[i] = timed(func() error {
			position = (position + 1) % len(groups)
			return m.WriteTo(groups[position], command)
		})
	}
	return run(callers, seconds)
}

func (m *manyGroups) beside(kind string, seconds float64) map[string]any {
	var failed failures
	var running sync.WaitGroup
	slowCall := map[string]func(uint64, []byte) error{"apply": m.WriteTo, "read": m.Query}[kind]
	began := time.Now()
	running.Go(func() { failed.note(slowCall(2, fmt.Append([]byte(slow), seconds))) })
	say(map[string]any{"begin": true})
	took := make([]uint32, duration(seconds)/pace)
	for i := range took {
		due := began.Add(pace * time.Duration(i+1))
		time.Sleep(time.Until(due))
		running.Go(func() {
			failed.note(m.WriteTo(1, make([]byte, commandBytes)))
			took[i] = uint32(time.Since(due).Microseconds())
		})
	}
	say(map[string]any{"end": true})
	running.Wait()
	return summary(took, seconds, failed.Load())
}
