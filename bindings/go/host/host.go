// Package host makes a replicated service from a state machine.
//
// A program gives a [StateMachine], a folder, its id and the first members. The host does the rest:
// the log on disk, the network, elections, snapshots, restarts. Programs that bring their own
// storage and network use the package above this one instead.
//
//	h, group, err := host.Start("data", host.Options{ID: 1, Members: members}, &counter{})
//	answer, err := group.Propose(ctx, []byte("add 1"))
//
// With [OpenTyped] and [ReadTyped], commands, results and reads have the program's own types.
//
// A thread of the host holds a processor of Go's while it works or waits in C. On few cores that
// have little else to do, a program answers more calls with GOMAXPROCS two above its default.
//
// The package needs cgo and libraftcore with its host, which is how it is built by default.
package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Options says how a host is set up. What is zero has the default. Timeout, ElectionTimeout and
// PersistInterval count as 49.7 days if they are longer.
type Options struct {
	// ID is the number of this process, above zero. No other host of its groups has it.
	ID uint64
	// Members has the first members and their addresses, the same on all hosts. A host that is not
	// among them waits until a member adds it.
	Members map[uint64]string
	// Listen says where to listen. Default: at this host's address in Members.
	Listen string
	// Address says under which address the others reach this host. Default: where it listens; if
	// that is on all interfaces, its address in Members or the one that it was added with.
	Address string
	// Timeout ends calls whose context has no deadline. Default: 10 s.
	Timeout time.Duration
	// ElectionTimeout is the least time without a leader after which an election begins. Default:
	// 1 s.
	ElectionTimeout time.Duration
	// SnapshotBytes is the size of the log after which a snapshot is made, or after as many bytes
	// as the last one had. Default: 64 MiB.
	SnapshotBytes uint64
	// SnapshotEntries is the number of entries after which a snapshot is made in any case. Default:
	// 1,000,000.
	SnapshotEntries uint64
	// SnapshotBytesPerSecond limits the speed at which snapshots are sent. Default: 256 MiB.
	SnapshotBytesPerSecond uint64
	// MaxWaitingBytes limits the memory of calls that wait, for each group. Default: 64 MiB.
	MaxWaitingBytes uint64
	// SegmentBytes is the size of a log file. Default: 16 MiB.
	SegmentBytes uint64
	// ReserveBytes is how much space is kept ready on the disk. Default: 16 MiB.
	ReserveBytes uint64
	// MemoryBytes is how much memory recent entries may take. Default: 64 MiB.
	MemoryBytes uint64
	// TLS encrypts all connections. Without it this host talks to its own machine only.
	TLS *TLS
	// AllowUnencryptedNetwork lets the host talk over a network without encryption, and without
	// knowing who is at the other end.
	AllowUnencryptedNetwork bool
	// Logger receives a line about each event. Default: slog.Default().
	Logger *slog.Logger
	// OnEvent is told of leaders, members, snapshots and faults. A slow receiver gets the latest.
	// It must not call [runtime.Goexit]: see [StateMachine].
	OnEvent func(Event)
	// FirstStart says whether this host founds its groups or joins them.
	FirstStart FirstStart
	// Cluster is the name of the cluster, at most 255 bytes. Hosts with different names refuse each
	// other; a host without one talks to all. It is not stored.
	Cluster string
	// Metadata has up to 1,024 bytes that every member shows in its [Status] for this host, such as
	// the address of its HTTP server.
	Metadata string
	// BalanceLeaders spreads the leaders of the groups evenly over the hosts that are up.
	BalanceLeaders bool
	// PersistInterval says how often a [Durable] state machine persists what it has applied.
	// Default: only with snapshots, and when its group is closed.
	PersistInterval time.Duration
	// RequestWindow is how long a group remembers an id of [Group.ProposeOnce]. Default: 10 min.
	RequestWindow time.Duration
	// MaxRequestBytes limits the memory of those ids and their results, for each group. Default:
	// 64 MiB.
	MaxRequestBytes uint64
	// DisableControl keeps the tool raftcore from reaching this host. By default it can, through a
	// local socket, for users who may write the folder.
	DisableControl bool
	// SingleThread makes one thread of the operating system run all state machines and their read
	// functions, for the life of the host. They can then share data without a lock, and use a C
	// library that is bound to a thread. A slow one delays all groups. OnEvent and the function
	// that Freeze returns keep their own threads.
	SingleThread bool
}

// FirstStart says what a host does in a group that its folder has never been a member of. Later
// starts ignore it.
type FirstStart int32

const (
	// FirstStartAuto founds the group if Members names this host, and else waits to be added. A
	// founder first waits 2.5 election timeouts for members of an earlier group to connect: it may
	// have lost its disk.
	FirstStartAuto FirstStart = iota
	// FirstStartFound founds the group without that wait. Pass it for the cluster's very first
	// start only.
	FirstStartFound
	// FirstStartJoin never founds a group, and waits to be added. It is the safe choice for every
	// start after the cluster's first.
	FirstStartJoin
)

// TLS names three files in PEM form. New ones take effect without a restart.
type TLS struct {
	// Authority has the certificates of the authority that all hosts trust.
	Authority string
	// Certificate has that of this host, for the name or the IP address in its address.
	Certificate string
	// Key has its private key.
	Key string
}

// Host is a process of a replicated service: one folder, one address, any number of groups. Its
// methods, and those of its groups, may be called from any goroutine.
type Host struct {
	host      *capi.Host
	logger    *slog.Logger
	inspector *inspector
}

// Open opens a host on a folder, which is created if it does not exist.
func Open(path string, options Options) (*Host, error) {
	logger := options.Logger
	if logger == nil {
		logger = slog.Default()
	}
	warnOfDuration(logger, "Timeout", options.Timeout)
	warnOfDuration(logger, "ElectionTimeout", options.ElectionTimeout)
	warnOfDuration(logger, "PersistInterval", options.PersistInterval)
	warnOfDuration(logger, "RequestWindow", options.RequestWindow)
	tls := options.TLS
	if tls == nil {
		tls = &TLS{}
	}
	opened, err := capi.Open(path, capi.Options{
		ID: options.ID, Members: options.Members, Listen: options.Listen, Address: options.Address,
		FirstStart: int32(options.FirstStart), Cluster: options.Cluster,
		Timeout: options.Timeout, ElectionTimeout: options.ElectionTimeout,
		SnapshotBytes: options.SnapshotBytes, SnapshotEntries: options.SnapshotEntries,
		SnapshotBytesPerSecond: options.SnapshotBytesPerSecond,
		MaxWaitingBytes:        options.MaxWaitingBytes, SegmentBytes: options.SegmentBytes,
		ReserveBytes: options.ReserveBytes, MemoryBytes: options.MemoryBytes,
		TLSAuthority: tls.Authority, TLSCertificate: tls.Certificate, TLSKey: tls.Key,
		AllowUnencryptedNetwork: options.AllowUnencryptedNetwork,
		Metadata:                options.Metadata, BalanceLeaders: options.BalanceLeaders,
		PersistInterval: options.PersistInterval, RequestWindow: options.RequestWindow,
		MaxRequestBytes: options.MaxRequestBytes, DisableControl: options.DisableControl,
		SingleThread: options.SingleThread,
		OnEvent: func(raw capi.Event) {
			event := Event(raw)
			event.log(logger)
			if options.OnEvent != nil {
				defer logPanic(logger)
				options.OnEvent(event)
			}
		},
	})
	if err != nil {
		return nil, translate(err)
	}
	return &Host{opened, logger, &inspector{logger: logger}}, nil
}

// warnOfDuration reports a duration that the library cannot take. Earlier releases accepted it.
func warnOfDuration(logger *slog.Logger, name string, value time.Duration) {
	if value != 0 && value < time.Millisecond {
		logger.Warn(fmt.Sprintf("Options.%s is %v, which is less than a millisecond and is not "+
			"used as given: write it with a unit, such as 500 * time.Millisecond", name, value))
	}
}

// logPanic ends and reports a panic of [Options.OnEvent]. It must be deferred.
func logPanic(logger *slog.Logger) {
	if p := recover(); p != nil {
		logger.Error("OnEvent panicked", "panic", p, "stack", string(debug.Stack()))
	}
}

// Start opens a host and its only group, which has the number 1.
func Start(path string, options Options, machine StateMachine) (*Host, *Group, error) {
	h, err := Open(path, options)
	if err != nil {
		return nil, nil, err
	}
	group, err := h.Group(1, machine)
	if err != nil {
		return nil, nil, errors.Join(err, h.Close())
	}
	return h, group, nil
}

// Close hands leadership over to other members, for two election timeouts at most, and closes the
// host. Calls that wait end with errors. After it has returned nil, no method of a state machine
// and no OnEvent runs any more. If one of them hangs, it returns an error with [ErrCannotContinue].
//
// A Close that begins during another one waits for it, and has the same result. One that begins
// afterwards does nothing, and returns an error with [ErrCannotContinue].
func (h *Host) Close() error { return translate(h.host.Close()) }

// Address returns where the host listens, as address:port.
func (h *Host) Address() (string, error) {
	address, err := h.host.Address()
	return address, translate(err)
}

// Metrics returns a handler that answers with counters and the state of all groups, in the form
// that Prometheus reads.
func (h *Host) Metrics() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		metrics, err := h.host.Metrics()
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		fmt.Fprint(w, metrics)
	})
}

// MetricValues is what a host has counted since it was opened, and its present sizes.
type MetricValues struct {
	// Answered counts the calls that were answered with a result.
	Answered uint64
	// NotAccepted counts the calls that were not accepted.
	NotAccepted uint64
	// Unknown counts the calls that ended with an unknown outcome.
	Unknown uint64
	// Rejected counts the commands that state machines have rejected.
	Rejected uint64
	// Connections is how many other hosts are connected.
	Connections uint64
	// LogSyncs counts the batches that the log has written and synced.
	LogSyncs uint64
	// LogBytesWritten is what they contained.
	LogBytesWritten uint64
	// LogUnfinishedWrites counts those that were cut off when the folder was opened.
	LogUnfinishedWrites uint64
	// LogSegments is how many log files are in use.
	LogSegments uint64
	// LogBytesInMemory is how much memory recent entries take.
	LogBytesInMemory uint64
	// IsSpaceShort says that only the reserve is left of the disk, so that writes are refused.
	IsSpaceShort bool
	// CertificateDays is how long the certificate in use remains valid, with its intermediate ones;
	// below zero afterwards, and zero without TLS.
	CertificateDays float64
	// AuthorityDays is the same for the first certificate of the authority's file that expires.
	AuthorityDays float64
}

// MetricValues returns the host's counters, a tick old at most. [Group.Status] has those of a
// group.
func (h *Host) MetricValues() (MetricValues, error) {
	values, err := h.host.MetricValues()
	return MetricValues(values), translate(err)
}

// Event is something that an operator should know. Its text is a line for a log.
type Event struct {
	Kind EventKind
	// Group is zero when it is about all of them.
	Group uint64
	// Host is the host that it is about, if it is about one.
	Host uint64
	// Number is the term of a leader, or the last entry in a snapshot.
	Number uint64
	// Hosts are those that vote, or for which a group waits; Learners are catching up.
	Hosts, Learners []uint64
	Text            string
}

// EventKind says what an event is about.
type EventKind = int32

// The kinds of events.
const (
	// EventLeader: the group has another leader, or none: Host is zero.
	EventLeader EventKind = iota + 1
	// EventMembers: the members of a group have changed.
	EventMembers
	// EventSnapshot: a snapshot was made, sent or received.
	EventSnapshot
	// EventWaitsForFounders: a group waits for hosts before its first start.
	EventWaitsForFounders
	// EventConnection: a host cannot be reached, or can be again.
	EventConnection
	// EventWarning: something went wrong that the host copes with.
	EventWarning
	// EventStopped: this process cannot continue in a group.
	EventStopped
)

func (e Event) log(logger *slog.Logger) {
	level := slog.LevelInfo
	switch e.Kind {
	case EventWarning:
		level = slog.LevelWarn
	case EventStopped:
		level = slog.LevelError
	}
	attributes := make([]slog.Attr, 0, 2)
	if e.Group != 0 {
		attributes = append(attributes, slog.Uint64("group", e.Group))
	}
	if e.Host != 0 {
		attributes = append(attributes, slog.Uint64("host", e.Host))
	}
	logger.LogAttrs(context.Background(), level, e.Text, attributes...)
}
