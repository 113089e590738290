// This program runs the test scripts through the Go API: see ../../README.md. It makes blocking or
// asynchronous calls.
//
// The program uses reflection to find options, fields and the methods of a group by name.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host"
)

// register is the state machine: one value. It implements only the method that applies a batch of
// commands.
type register struct {
	value              []byte
	supported, version uint32
}

func newRegister() *register { return &register{supported: 1, version: 1} }

// withDigest is a register that returns a fixed state digest, whatever its state.
type withDigest struct {
	*register
	digest string
}

func (w withDigest) StateDigest() ([]byte, error) { return []byte(w.digest), nil }

func (r *register) Apply([]byte, host.At) ([]byte, error) {
	panic("Apply was called, but commands must be applied in batches")
}

func (r *register) ApplyMany(commands []host.Command, results []host.Result) error {
	for i, command := range commands {
		switch string(command.Data) {
		case "fail":
			results[i].Err = errors.New("on purpose")
			return nil
		case "term":
			r.value = fmt.Append(nil, "term:", command.At.Term)
			results[i].Answer = fmt.Append(nil, command.At.Index)
		case "version":
			r.value = fmt.Append(nil, "version:", r.version)
			results[i].Answer = fmt.Append(nil, command.At.Index)
		case "supported":
			r.value = fmt.Append(nil, "supported:", r.supported)
			results[i].Answer = fmt.Append(nil, command.At.Index)
		case "reject":
			results[i].Err = host.Rejection("refused")
		case "timer":
			r.value = fmt.Append(nil, "due:", command.At.Time.UnixMilli()+50)
			results[i].Answer = fmt.Append(nil, command.At.Index)
		default:
			r.value, results[i].Answer = command.Data, fmt.Append(nil, command.At.Index)
		}
	}
	return nil
}

func (r *register) NextDeadline() time.Time {
	if due, ok := strings.CutPrefix(string(r.value), "due:"); ok {
		return time.UnixMilli(int64(number(due)))
	}
	return time.Time{}
}

func (r *register) OnDeadline(at host.At) error {
	if at.Time.Before(r.NextDeadline()) {
		r.value = []byte("early")
	} else {
		r.value = fmt.Append(nil, "fired:", at.Index)
	}
	return nil
}

func (r *register) MachineVersion() uint32         { return r.supported }
func (r *register) OnVersion(version uint32) error { r.version = version; return nil }

func (r *register) Query([]byte) []byte    { return r.value }
func (r *register) Save(w io.Writer) error { _, err := w.Write(r.value); return err }

func (r *register) Restore(from io.Reader) (err error) {
	r.value, err = io.ReadAll(from)
	return err
}

func number(word string) uint64 {
	n, _ := strconv.ParseUint(word, 10, 64)
	return n
}

// convert parses a word of the script as a value of the given type.
func convert(word string, to reflect.Type) reflect.Value {
	var value any = word
	switch reflect.Zero(to).Interface().(type) {
	case uint64:
		value = number(word)
	case bool:
		value = word == "1"
	case time.Duration:
		value = time.Duration(number(word)) * time.Millisecond
	case host.FirstStart:
		value = map[string]any{"found": host.FirstStartFound, "join": host.FirstStartJoin}[word]
	}
	return reflect.ValueOf(value).Convert(to)
}

func set(options any, name, value string) {
	name = strings.ReplaceAll(strings.TrimSuffix(name, "_ms"), "_", "")
	isIt := func(field string) bool { return strings.EqualFold(field, name) }
	field := reflect.ValueOf(options).Elem().FieldByNameFunc(isIt)
	field.Set(convert(value, field.Type()))
}

func optionsOf(words []string) host.Options {
	options, tls := host.Options{Members: map[uint64]string{}}, &host.TLS{}
	for _, word := range words {
		switch name, value, _ := strings.Cut(word, "="); {
		case name == "members":
			id, address, _ := strings.Cut(value, "@")
			options.Members[number(id)] = address
		case name == "preferred_leaders":
			options.PreferredLeaders = append(options.PreferredLeaders, number(value))
		case name == "control":
			options.DisableControl = value == "0"
		case strings.HasPrefix(name, "machine_"):
		case name == "on_event":
			options.OnEvent = func(it host.Event) { fmt.Fprintln(os.Stderr, "event:", it.Text) }
		case strings.HasPrefix(name, "tls_"):
			options.TLS = tls
			set(tls, name[len("tls_"):], value)
		default:
			set(&options, name, value)
		}
	}
	return options
}

var wordStart = regexp.MustCompile(`\B[A-Z]`)

// fields formats the fields of a struct, with the names and the enum numbers of the C API.
func fields(of any) (text string) {
	for field, value := range reflect.ValueOf(of).Fields() {
		name, shown := wordStart.ReplaceAllString(field.Name, "_$0"), value.Interface()
		var hosts []string
		switch it := shown.(type) {
		case bool:
			shown = map[bool]int{true: 1}[it]
		case time.Duration:
			name, shown = name+"_ms", it.Milliseconds()
		case []uint64:
			shown = strings.ReplaceAll(strings.Trim(fmt.Sprint(it), "[]"), " ", ",")
		case []host.Member:
			for _, member := range it {
				hosts = append(hosts, fmt.Sprint(member.Host))
			}
			shown = strings.Join(hosts, ",")
		}
		text += fmt.Sprintf("%s=%v ", strings.ToLower(name), shown)
	}
	return text
}

// call calls a method by name and returns its results. This program's command line selects the
// blocking or the asynchronous form.
func call(ctx context.Context, on any, name string, words []string) (results []any, err error) {
	waits, method := os.Args[1] == "blocking", ""
	for part := range strings.SplitSeq(name, "_") {
		method += strings.ToUpper(part[:1]) + part[1:]
	}
	if !waits {
		method += "Async"
	}
	function := reflect.ValueOf(on).MethodByName(method)
	arguments := []reflect.Value{reflect.ValueOf(ctx)}
	for i, word := range words {
		arguments = append(arguments, convert(word, function.Type().In(i+1)))
	}
	values := function.Call(arguments)
	if last := len(values) - 1; !waits {
		values = append(values[:last], values[last].MethodByName("Wait").Call(arguments[:1])...)
	}
	for _, value := range values {
		results = append(results, value.Interface())
	}
	err, _ = results[len(results)-1].(error)
	return results, err
}

// replica is a group with its state machine.
type replica struct {
	group    *host.Group
	register *register
}

// read runs the script step "read" or "read_fn".
func (r replica) read(ctx context.Context, name string) (string, error) {
	read := func() (string, error) { return string(r.register.value), nil }
	switch {
	case name == "read":
		return firstOf(call(ctx, r.group, name, []string{""}))
	case os.Args[1] == "blocking":
		return host.ReadFunc(ctx, r.group, read)
	}
	return host.ReadFuncAsync(ctx, r.group, read).Wait(ctx)
}

type slot struct {
	host *host.Host
	id   uint64
	// The embedded replica is the current group: the script's steps act on it. replicas holds all
	// groups that were opened.
	replica
	replicas map[uint64]replica
	session  any
}

func (s *slot) open(path string, words []string) (err error) {
	options := optionsOf(words)
	s.id, s.register = options.ID, newRegister()
	var machine host.StateMachine = s.register
	for _, word := range words {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "machine_version":
			s.register.supported = uint32(number(value))
		case "machine_digest":
			machine = withDigest{s.register, value}
		}
	}
	s.host, s.group, err = host.Start(path, options, machine)
	s.replicas = map[uint64]replica{1: s.replica}
	return err
}

// openMany opens several groups. Each word describes one group, such as 2 (only an id) or
// 3:1@ADDRESS,2@ADDRESS (an id with members).
func (s *slot) openMany(words []string) error {
	var list []host.NewGroup
	for _, word := range words {
		id, members, _ := strings.Cut(word, ":")
		group := host.NewGroup{ID: number(id), Machine: newRegister(), Members: membersOf(members)}
		list = append(list, group)
	}
	groups, err := s.host.Groups(list...)
	for i, group := range groups {
		s.replicas[list[i].ID] = replica{group, list[i].Machine.(*register)}
	}
	return err
}

// membersOf parses a word such as 1@ADDRESS,2@ADDRESS.
func membersOf(word string) map[uint64]string {
	members := map[uint64]string{}
	for member := range strings.SplitSeq(word, ",") {
		if id, address, ok := strings.Cut(member, "@"); ok {
			members[number(id)] = address
		}
	}
	return members
}

// must returns value, or ends the program if err is set. It is used for file operations that are
// not under test.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func backup(ctx context.Context, group *host.Group, path string) (string, error) {
	file := must(os.Create(path))
	defer file.Close()
	if os.Args[1] == "blocking" {
		index, err := group.Backup(ctx, file)
		return fmt.Sprint(index), err
	}
	index, err := group.BackupAsync(ctx, file).Wait(context.Background())
	return fmt.Sprint(index), err
}

// withoutHost makes the API calls that act on a data folder and need no running host.
func withoutHost(ctx context.Context, name string, words []string) (text string, err error) {
	var list []host.Recovered
	switch name {
	case "restore_backup":
		file := must(os.Open(words[0]))
		defer file.Close()
		members := membersOf(words[3])
		restored, err := host.RestoreBackup(ctx, file, words[1], number(words[2]), members)
		return fields(restored), err
	case "inspect_survivor":
		if text, err = host.InspectSurvivor(words[0]); err == nil {
			must(text, os.WriteFile(words[1], []byte(text), 0o600))
		}
	case "recover_survivor":
		var reports []string
		for _, path := range words[1:] {
			reports = append(reports, string(must(os.ReadFile(path))))
		}
		list, err = host.RecoverSurvivor(words[0], reports...)
	case "recover_lost_quorum":
		list, err = host.RecoverLostQuorum(words...)
	}
	for _, recovered := range list {
		text += fields(recovered)
	}
	return text, err
}

func lead(group *host.Group, id uint64) {
	_ = group.Lead(context.Background(), func(ctx context.Context, term uint64) {
		fmt.Fprintln(os.Stderr, "host", id, "starts its task in term", term)
		<-ctx.Done()
		fmt.Fprintln(os.Stderr, "host", id, "stops its task in term", term)
	})
}

func (s *slot) run(ctx context.Context, name string, words []string) (text string, err error) {
	var results []any
	switch name {
	case "open":
		return "", s.open(words[0], words[1:])
	case "open_many":
		return "", s.openMany(words)
	case "use":
		s.replica = s.replicas[number(words[0])]
		return "", nil
	case "lead":
		go lead(s.group, s.id)
		return "", nil
	case "index":
		index, err := s.group.Index()
		return fmt.Sprint(index), err
	case "status_json":
		status, err := s.group.StatusJSON()
		return string(status), err
	case "close":
		return "", s.host.Close()
	case "address":
		return s.host.Address()
	case "stored_groups":
		ids, err := s.host.StoredGroups()
		return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ","), err
	case "delete_group":
		return firstOf(call(ctx, s.host, name, words))
	case "metrics":
		recorder := httptest.NewRecorder()
		s.host.Metrics().ServeHTTP(recorder, nil)
		return recorder.Body.String(), nil
	case "metric_values":
		values, err := s.host.MetricValues()
		return fields(values), err
	case "recover_lost_quorum", "inspect_survivor", "recover_survivor", "restore_backup":
		return withoutHost(ctx, name, words)
	case "backup":
		return backup(ctx, s.group, words[0])
	case "verify":
		results, err = call(ctx, s.group, name, nil)
		return fields(results[0]), err
	case "status":
		status, err := s.group.Status()
		return fields(status), err
	case "member":
		status, err := s.group.Status()
		for _, member := range status.Members {
			if member.Host == number(words[0]) {
				text = fields(member)
			}
		}
		return text, err
	case "open_session":
		results, err = call(ctx, s.group, "session", nil)
		s.session = results[0]
		return "", err
	case "session_propose":
		results, err = call(ctx, s.session, "propose", words)
		return fmt.Sprintf("number=%d answer=%s", results[0], results[1]), err
	case "session_repeat":
		return firstOf(call(ctx, s.session, "repeat", words))
	case "read", "read_fn":
		return s.read(ctx, name)
	case "local":
		local := s.group.Local(number(words[0]))
		if words[1] == "backup" {
			return backup(ctx, local, words[2])
		}
		return replica{local, s.register}.read(ctx, words[1])
	}
	return firstOf(call(ctx, s.group, strings.TrimSuffix(name, "_group"), words))
}

// firstOf returns the first result of a call as text.
func firstOf(results []any, err error) (string, error) {
	if data, ok := results[0].([]byte); ok {
		return string(data), err
	}
	return fmt.Sprint(results[0]), err
}

func answer(text string, err error) string {
	if err == nil {
		return "ok " + strings.ReplaceAll(text, "\n", " ")
	}
	if rejection, ok := errors.AsType[host.Rejection](err); ok {
		return "rejected " + string(rejection)
	}
	kinds := map[error]string{
		host.ErrNotAccepted: "not_accepted", host.ErrOutcomeUnknown: "unknown",
		host.ErrCannotContinue: "cannot_continue", host.ErrMisuse: "misuse",
	}
	failed, _ := errors.AsType[*host.Error](err)
	if errors.Is(err, host.ErrMisuse) && errors.Is(err, host.ErrRequestIDReused) {
		return kinds[failed.Kind] + " request_id_reused " + failed.Text
	}
	return kinds[failed.Kind] + " " + failed.Text
}

func main() {
	var slots [8]slot
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		ctx, cancel := context.Background(), func() {}
		if ms := number(words[2]); ms != 0 {
			ctx, cancel = context.WithTimeout(ctx, time.Duration(ms)*time.Millisecond)
		}
		fmt.Println(answer(slots[number(words[1])].run(ctx, words[0], words[3:])))
		cancel()
	}
}
