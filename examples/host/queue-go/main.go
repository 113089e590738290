// A replicated job queue: three processes, each of which takes commands from standard input.
//
// Run `queue 1`, `queue 2` and `queue 3` in the same directory to form the group. `push JOB` prints
// the job's number, `pop` takes the oldest job, and `list` shows the remaining jobs. For TLS, pass
// three more arguments: the CA certificate, certificate and key files.
package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/raftcore/raftcore/bindings/go/host"
)

// queue holds the jobs as text: one line per job, with the job's number.
type queue []byte

func (q *queue) Apply(command []byte, at host.At) ([]byte, error) {
	if job, ok := bytes.CutPrefix(command, []byte("push ")); ok {
		if bytes.ContainsRune(job, '\n') {
			return nil, host.Rejection("a job is one line")
		}
		*q = fmt.Appendf(*q, "%d %s\n", at.Index, job)
		return fmt.Append(nil, at.Index), nil
	}
	if string(command) != "pop" {
		return nil, host.Rejection("the commands are: push JOB, pop, list")
	}
	first, rest, ok := bytes.Cut(*q, []byte("\n"))
	if !ok {
		return nil, host.Rejection("no job")
	}
	*q = rest
	return first, nil
}

func (q *queue) Query([]byte) []byte             { return *q }
func (q *queue) Save(w io.Writer) error          { _, err := w.Write(*q); return err }
func (q *queue) Restore(r io.Reader) (err error) { *q, err = io.ReadAll(r); return err }

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: queue ID")
	}
	options := host.Options{Members: map[uint64]string{
		1: "127.0.0.1:7101", 2: "127.0.0.1:7102", 3: "127.0.0.1:7103"}}
	fmt.Sscan(os.Args[1], &options.ID)
	if len(os.Args) == 5 {
		options.TLS = &host.TLS{Authority: os.Args[2], Certificate: os.Args[3], Key: os.Args[4]}
	}
	h, group, err := host.Start("queue-"+os.Args[1], options, &queue{})
	if err != nil {
		log.Fatal(err)
	}
	defer h.Close()
	in := bufio.NewScanner(os.Stdin)
	in.Buffer(nil, 8<<20) // allow lines longer than the host's size limit for a command
	for in.Scan() {
		call := group.Propose
		if in.Text() == "list" {
			call = group.Read
		}
		answer, err := call(context.Background(), in.Bytes())
		if err != nil {
			answer = []byte(err.Error())
		}
		fmt.Printf("%s\n", answer)
	}
	if err := in.Err(); err != nil {
		log.Print(err)
	}
}
