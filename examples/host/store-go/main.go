// A replicated key-value store over HTTP. The first member starts alone, and others join it:
//
//	store -id 1 -raft 127.0.0.1:7101 -http 127.0.0.1:8101
//	store -id 2 -raft 127.0.0.1:7102 -http 127.0.0.1:8102 -join http://127.0.0.1:8101
//	curl -X PUT -d green 127.0.0.1:8102/keys/tea && curl 127.0.0.1:8101/keys/tea
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host"
)

type change struct {
	Key    string
	Value  []byte
	Delete bool
}

type store map[string][]byte

func (s store) Apply(c change, _ host.At) (struct{}, error) {
	if c.Delete {
		delete(s, c.Key)
	} else {
		s[c.Key] = c.Value
	}
	return struct{}{}, nil
}

func (s store) Save(w io.Writer) error    { return json.NewEncoder(w).Encode(s) }
func (s store) Restore(r io.Reader) error { clear(s); return json.NewDecoder(r).Decode(&s) }

// Freeze and FreezeDigest let commands go on during a snapshot and a check. A shallow copy is
// enough, because Apply replaces a value, and never changes one in place.
func (s store) Freeze() func(io.Writer) error       { return maps.Clone(s).Save }
func (s store) FreezeDigest() func(io.Writer) error { return s.Freeze() }

var errNoKey = errors.New("no such key")

// handle serves a route with a function that returns the response body.
func handle(route string, serve func(*http.Request) ([]byte, error)) {
	http.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, 1<<20)
		switch body, err := serve(r); {
		case err == nil:
			w.Write(body)
		case errors.Is(err, errNoKey):
			http.Error(w, err.Error(), http.StatusNotFound)
		case errors.As(err, new(*host.Error)) && !errors.Is(err, host.ErrMisuse):
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		default:
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
}

func route(group *host.TypedGroup[store, change, struct{}]) {
	handle("GET /keys/{key}", func(r *http.Request) ([]byte, error) {
		key := r.PathValue("key")
		return host.ReadTyped(r.Context(), group, func(s store) ([]byte, error) {
			if value, ok := s[key]; ok {
				return value, nil // No copy is needed: Apply never changes a value in place.
			}
			return nil, errNoKey
		})
	})
	write := func(r *http.Request) ([]byte, error) {
		value, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		_, err = group.Propose(r.Context(), change{r.PathValue("key"), value, r.Method == "DELETE"})
		return nil, err
	}
	handle("PUT /keys/{key}", write)
	handle("DELETE /keys/{key}", write)
	handle("POST /members", func(r *http.Request) ([]byte, error) {
		id, err := strconv.ParseUint(r.FormValue("id"), 10, 64)
		if err != nil {
			return nil, err
		}
		_, err = group.AddMember(r.Context(), id, r.FormValue("address"))
		return nil, err
	})
	handle("GET /status", func(*http.Request) ([]byte, error) { return group.StatusJSON() })
}

// join asks an existing member to add this host to the group, and retries until that succeeds.
// Retrying is harmless.
func join(member string, form url.Values) {
	for ; ; time.Sleep(time.Second) {
		answer, err := http.PostForm(member+"/members", form)
		if err == nil {
			reason, _ := io.ReadAll(answer.Body)
			answer.Body.Close()
			if answer.StatusCode == http.StatusOK {
				return
			}
			err = errors.New(string(reason))
		}
		log.Print("cannot join yet: ", err)
	}
}

func main() {
	id := flag.Uint64("id", 1, "the id of this member")
	raft := flag.String("raft", "127.0.0.1:7101", "the address for the other members")
	web := flag.String("http", "127.0.0.1:8101", "the address for clients")
	member := flag.String("join", "", "the URL of a member to join; if empty, start a new store")
	flag.Parse()
	options := host.Options{ID: *id, Members: map[uint64]string{*id: *raft}, Metadata: *web}
	options.VerifyInterval = time.Minute
	if *member != "" {
		options.Members, options.Listen = nil, *raft
		go join(*member, url.Values{"id": {fmt.Sprint(*id)}, "address": {*raft}})
	}
	h, err := host.Open(fmt.Sprint("store-", *id), options)
	if err != nil {
		log.Fatal(err)
	}
	group, err := host.OpenTyped(h, 1, store{})
	if err != nil {
		log.Fatal(err)
	}
	route(group)
	log.Fatal(http.ListenAndServe(*web, nil))
}
