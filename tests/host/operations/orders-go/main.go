// The order service in Go whose members differ in ../differing.py, which describes its arguments
// and its input lines.
package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host"
)

type state struct {
	IDs   map[string]string
	Count int
}

type orders struct {
	state
	bug string
}

func (o *orders) Apply(words []string, _ host.At) (string, error) {
	switch words[0] {
	case "set":
		o.IDs[words[1]] = words[2]
		return words[2], nil
	case "set-count":
		return words[1], json.Unmarshal([]byte(words[1]), &o.Count)
	}
	o.Count++
	id := strconv.Itoa(o.Count)
	switch o.bug {
	case "random":
		id = rand.Text()
	case "region":
		id = os.Getenv("REGION") + id
	}
	o.IDs[words[1]] = id
	return id, nil
}

// Save writes the map in a random order.
func (o *orders) Save(w io.Writer) error {
	saved := o.state
	if o.bug == "omission" {
		saved.Count = 0
	}
	return gob.NewEncoder(w).Encode(saved)
}

func (o *orders) Restore(r io.Reader) error {
	o.state = state{IDs: map[string]string{}}
	return gob.NewDecoder(r).Decode(&o.state)
}

func (o *orders) read(query string) (string, error) {
	switch query {
	case "count":
		return strconv.Itoa(o.Count), nil
	case "spoil":
		clear(o.IDs)
	}
	listed, err := json.Marshal(o.IDs)
	return string(listed), err
}

type withDigest struct{ *orders }

// StateDigest uses JSON, which sorts the keys of a map.
func (w withDigest) StateDigest() ([]byte, error) { return json.Marshal(w.state) }

type machine interface {
	host.TypedMachine[[]string, string]
	read(query string) (string, error)
}

func answer(group *host.TypedGroup[machine, []string, string], words []string) (string, error) {
	ctx := context.Background()
	switch words[0] {
	case "order":
		return group.ProposeOnce(ctx, words[1], words)
	case "set", "set-count":
		return group.Propose(ctx, words)
	}
	return host.ReadTyped(ctx, group, func(m machine) (string, error) { return m.read(words[0]) })
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	id := must(strconv.ParseUint(os.Args[2], 10, 64))
	options := host.Options{ID: id, Timeout: 5 * time.Minute}
	if err := json.Unmarshal([]byte(os.Args[3]), &options.Members); err != nil {
		log.Fatal(err)
	}
	plain := &orders{state{IDs: map[string]string{}}, os.Args[4]}
	var program machine = withDigest{plain}
	if os.Getenv("NO_DIGEST") != "" {
		program = plain
	}
	h := must(host.Open(os.Args[1]+"/log", options))
	group := must(host.OpenTyped(h, 1, program))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if result, err := answer(group, strings.Fields(lines.Text())); err != nil {
			fmt.Println(err)
		} else {
			fmt.Println(result)
		}
	}
	if err := h.Close(); err != nil {
		log.Fatal(err)
	}
}
