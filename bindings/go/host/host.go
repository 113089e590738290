// Package host turns a state machine into a replicated service.
//
// The application supplies a [StateMachine], a data folder, the host's id and the initial members.
// The host does the rest: the log on disk, the network, elections, snapshots, restarts.
// Applications that bring their own storage and network use the parent package instead.
//
//	h, group, err := host.Start("data", host.Options{ID: 1, Members: members}, &counter{})
//	answer, err := group.Propose(ctx, []byte("add 1"))
//
// With [OpenTyped] and [ReadTyped], commands, results and reads use the application's own Go types
// instead of bytes.
//
// Wherever an error allows a retry, check ctx.Err() first: a call whose context has ended fails at
// once with [ErrNotAccepted].
//
// Each of the host's threads occupies one of the Go scheduler's processors while it runs or waits
// in C code. On a machine with few cores and little other work, raising GOMAXPROCS by two above its
// default increases throughput.
//
// The package needs cgo, and a libraftcore that includes the host, as the default build does.
package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host/internal/capi"
)

// Options configures a host. A zero field selects the default. Timeout, ElectionTimeout and
// PersistInterval are capped at 49.7 days.
type Options struct {
	// ID identifies this host. It is above zero, and unique among the hosts of its groups.
	ID uint64
	// Members lists the initial members and their addresses. Each of them must have the same list.
	// A host that is not listed needs Listen, and waits until a member adds it. An empty host joins
	// only the cluster that its options point to, so give it the founders' list or a running
	// member. On a network, a new folder needs this list or a Cluster name.
	Members map[uint64]string
	// Listen is the address to listen on, such as ":7100" for all interfaces. Default: this host's
	// address in Members.
	Listen string
	// Address is the address at which other hosts reach this host. The default is the listen
	// address. If the listen address is a wildcard, the default is this host's address in Members,
	// or the address given when the host was added.
	Address string
	// Timeout limits calls whose context has no deadline. Default: 10 s.
	Timeout time.Duration
	// ElectionTimeout is the time without a sign of the leader before an election begins. A leader
	// whose process has ended is replaced sooner. Default: 1 s.
	ElectionTimeout time.Duration
	// SnapshotBytes is the log size that triggers a snapshot. If the last snapshot was larger than
	// SnapshotBytes, that snapshot's size is the threshold. From 4 MiB on, a member may save up to
	// a quarter earlier, so that the members rarely pause together. Default: 64 MiB.
	SnapshotBytes uint64
	// SnapshotEntries is the number of entries that triggers a snapshot, whatever their size.
	// From 1,000,000 on, a member may save up to a quarter earlier. Default: 1,000,000.
	SnapshotEntries uint64
	// SnapshotBytesPerSecond limits the speed at which snapshots are sent. Default: 256 MiB.
	SnapshotBytesPerSecond uint64
	// MaxWaitingBytes limits the memory of pending calls, for each group. Default: 64 MiB.
	MaxWaitingBytes uint64
	// SegmentBytes is the size of a log file. Default: 16 MiB.
	SegmentBytes uint64
	// ReserveBytes is the disk space that the log reserves for when the disk is full.
	// Default: 16 MiB.
	ReserveBytes uint64
	// MemoryBytes is how much memory recent entries may take. Default: 64 MiB.
	MemoryBytes uint64
	// TLS encrypts all connections. Without it, this host communicates only with hosts on the same
	// machine.
	TLS *TLS
	// AllowUnencryptedNetwork lets the host use a network without encryption or authentication.
	AllowUnencryptedNetwork bool
	// Logger receives a log message for each [Event], and the stack of each panic in a callback.
	// Default: slog.Default().
	Logger *slog.Logger
	// OnEvent receives events about leaders, members, snapshots and faults. If the function is
	// slow, it gets only the latest events. It must not call [runtime.Goexit]: see [StateMachine].
	// Calls on the host fail inside it, even [Group.Status]: make them in a new goroutine.
	OnEvent func(Event)
	// FirstStart selects whether this host bootstraps new groups or waits to be added to existing
	// ones.
	FirstStart FirstStart
	// Cluster is the name of the cluster, at most 255 bytes. Hosts with different names reject each
	// other; a host without a name accepts any. An empty host may join a cluster that has its name,
	// even if no host in Members confirms that. The name is not stored.
	Cluster string
	// Metadata is up to 1,024 bytes of information about this host, such as the address of its HTTP
	// server. Every member shows it in its [Status].
	Metadata string
	// BalanceLeaders spreads the leaders of the groups evenly over the hosts that are up.
	BalanceLeaders bool
	// PersistInterval is how often a [Durable] state machine persists the commands it has applied.
	// By default it persists only when a snapshot is taken and when its group is closed.
	PersistInterval time.Duration
	// RequestWindow is how long a group remembers a request id passed to [Group.ProposeOnce].
	// Default: 10 min.
	RequestWindow time.Duration
	// MaxRequestBytes limits the memory that each group uses to remember the request ids and
	// results of [Group.ProposeOnce]. Default: 64 MiB.
	MaxRequestBytes uint64
	// DisableControl prevents the raftcore command-line tool from connecting to this host. By
	// default, users with write access to the data folder can connect with the tool through a local
	// socket.
	DisableControl bool
	// SingleThread runs all state machines and their read functions on one OS thread for as long as
	// the host is open. They can then share data without a lock, and use a C library that is bound
	// to a thread. A slow state machine delays all groups. OnEvent callbacks and the functions
	// that a [Freezer] or [DigestFreezer] returns still run on other threads.
	SingleThread bool
	// VerifyInterval is how often the host compares the members' states with [Group.Verify]. A
	// member checks once after it has started, and a leader after each interval in which commands
	// were applied. A difference only causes a warning and raises a metric. Default: no checks.
	VerifyInterval time.Duration
	// PreferredLeaders lists the ids of the hosts that should lead. Their order and repeats have no
	// meaning. If this host is not listed, it hands each group that it leads over to a healthy
	// voter that is. Elections ignore the list, and an id that a group does not have is ignored
	// there. Default: no host is preferred.
	PreferredLeaders []uint64
	// SnapshotsOnDemand makes the host save a [Durable] state machine only for a member that needs
	// a snapshot, for a backup, and for [Group.Snapshot]. The log is then compacted after Persist
	// alone, so the data folder cannot rebuild a lost database.
	SnapshotsOnDemand bool
}

// FirstStart selects what a host does when it opens a group for the first time, that is, when its
// data folder has never held a member of that group. Later starts ignore the setting.
type FirstStart int32

const (
	// FirstStartAuto founds (bootstraps) the group if Members lists this host, and otherwise waits
	// to be added. A host that has lost its disk looks like a new host. So on a network, the
	// founders wait until an operator runs "raftcore found FOLDER" on one of them, unless one is
	// already a founder of another group. If the host's own address and all of Members are loopback
	// IP addresses or localhost, it only waits 2.5 election timeouts for members of an existing
	// group.
	FirstStartAuto FirstStart = iota
	// FirstStartFound founds the group without an operator: at once on loopback addresses, and
	// otherwise after 2.5 election timeouts, and at least 2.5 s. Founders that have lost their
	// folders can then found a second, empty group.
	FirstStartFound
	// FirstStartJoin never founds a group: the host waits to be added.
	FirstStartJoin
)

// TLS names three PEM files. If a file is replaced, the host reloads it without a restart.
type TLS struct {
	// Authority is the file with the certificates of the authority that all hosts trust.
	Authority string
	// Certificate is the file with this host's certificate, which must be issued for the DNS name
	// or IP address in the host's address.
	Certificate string
	// Key is the file with the certificate's private key.
	Key string
}

// Host is one process of a replicated service. It has one data folder, one address and any number
// of groups. Its methods, and those of its groups, may be called from any goroutine.
type Host struct {
	host      *capi.Host
	logger    *slog.Logger
	inspector *inspector
}

// Open opens a host on the data folder at path, which is created if it does not exist.
func Open(path string, options Options) (*Host, error) {
	logger := options.Logger
	if logger == nil {
		logger = slog.Default()
	}
	warnOfDuration(logger, "Timeout", options.Timeout)
	warnOfDuration(logger, "ElectionTimeout", options.ElectionTimeout)
	warnOfDuration(logger, "PersistInterval", options.PersistInterval)
	warnOfDuration(logger, "RequestWindow", options.RequestWindow)
	warnOfDuration(logger, "VerifyInterval", options.VerifyInterval)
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
		SingleThread: options.SingleThread, VerifyInterval: options.VerifyInterval,
		PreferredLeaders: options.PreferredLeaders, SnapshotsOnDemand: options.SnapshotsOnDemand,
		Logger: logger,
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

// warnOfDuration logs a warning for a duration below the library's resolution of a millisecond.
// Such a duration is not an error, because earlier raftcore releases accept it.
func warnOfDuration(logger *slog.Logger, name string, value time.Duration) {
	if value != 0 && value < time.Millisecond {
		logger.Warn(fmt.Sprintf("Options.%s is %v, which is less than a millisecond and is not "+
			"used as given: write it with a unit, such as 500 * time.Millisecond", name, value))
	}
}

// logPanic recovers and logs a panic of [Options.OnEvent]. It must be deferred.
func logPanic(logger *slog.Logger) {
	if p := recover(); p != nil {
		_ = capi.Panicked(logger, "OnEvent panicked", p)
	}
}

// Start opens a host and its only group, which has the id 1.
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

// Close first spends at most two election timeouts on transferring leadership to other members, and
// then closes the host. Pending calls fail. Once Close has returned nil, no state machine method or
// OnEvent callback runs. If one of them hangs, Close returns an error with [ErrCannotContinue].
//
// If Close is called while another Close is running, it waits for that call and returns the same
// result. If Close is called after the host has closed, it does nothing and returns an error with
// [ErrCannotContinue].
func (h *Host) Close() error { return translate(h.host.Close()) }

// Address returns where the host listens, as address:port.
func (h *Host) Address() (string, error) {
	address, err := h.host.Address()
	return address, translate(err)
}

// Metrics returns a handler that serves the counters and the state of all groups in Prometheus's
// text format. It writes a whole response, so do not call it after another handler. "Metrics and
// events" in the guide (docs/src/host-go.md) joins it with client_golang.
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

// MetricValues has a host's counters since it was opened, and its current gauges.
type MetricValues struct {
	// Answered counts the calls that returned a result.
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
	// LogBytesWritten is the total size of the batches that the log has written.
	LogBytesWritten uint64
	// LogUnfinishedWrites counts the incomplete writes that were truncated when the folder was
	// opened.
	LogUnfinishedWrites uint64
	// LogSegments is how many log files are in use.
	LogSegments uint64
	// LogBytesInMemory is how much memory recent entries take.
	LogBytesInMemory uint64
	// IsSpaceShort is true when the disk counts as full for any member of this host: only the
	// space reserved by [Options.ReserveBytes] is left, or a snapshot did not fit.
	IsSpaceShort bool
	// CertificateDays is the number of days until the certificate in use, or an intermediate one,
	// expires. It is negative after the expiry, and zero without TLS.
	CertificateDays float64
	// AuthorityDays is the number of days until the earliest expiry of a certificate in the CA
	// file, [TLS.Authority].
	AuthorityDays float64
}

// MetricValues returns the host's counters, which are at most one tick old. [Group.Status] has the
// counters of a group.
func (h *Host) MetricValues() (MetricValues, error) {
	values, err := h.host.MetricValues()
	return MetricValues(values), translate(err)
}

// Event reports something of interest to an operator. Its Text is a line for a log.
type Event struct {
	Kind EventKind
	// Group is zero if the event concerns all groups.
	Group uint64
	// Host is the host that the event concerns, if any.
	Host uint64
	// Number is the leader's term in an EventLeader, or the index of the snapshot's last entry in
	// an EventSnapshot.
	Number uint64
	// Depending on Kind, Hosts lists the group's voters or the hosts that the group is waiting for.
	// Learners lists the members that are catching up.
	Hosts, Learners []uint64
	Text            string
}

// EventKind says what an event is about.
type EventKind = int32

// The kinds of events.
const (
	// EventLeader: the group has a new leader, or no leader if Host is zero.
	EventLeader EventKind = iota + 1
	// EventMembers: the members of a group have changed.
	EventMembers
	// EventSnapshot: a snapshot was created, sent or received.
	EventSnapshot
	// EventWaitsForFounders: a new group cannot start yet, because it is waiting for some of its
	// initial members.
	EventWaitsForFounders
	// EventConnection: a host became unreachable, or reachable again.
	EventConnection
	// EventWarning: an error occurred that the host can recover from.
	EventWarning
	// EventStopped: this process cannot continue to serve a group.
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
