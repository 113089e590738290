// GET /_/: a web page that shows the cluster's status. This node fetches the other members' status
// on the browser's behalf.

package main

import (
	_ "embed" // for embedding the HTML status page
	"io"
	"net/http"
	"strconv"
	"time"
)

//go:embed page.html
var page []byte

// A member that does not respond in this time is shown as unreachable.
const (
	statusTimeout = time.Second
	statusBytes   = 1 << 20
)

func replyPage(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-cache")
	_, _ = w.Write(page)
}

// relayStatus responds with the status of another member.
func (n *node) relayStatus(w http.ResponseWriter, of *peer) {
	code := "nothing"
	answer, err := n.peers.ask(of, http.MethodGet, "/status", nil, statusTimeout)
	if err == nil {
		defer answer.Body.Close()
		code = strconv.Itoa(answer.StatusCode)
	}
	if code != "200" {
		n.replyNotNow(w, "", "node "+strconv.FormatUint(of.id, 10)+" answers "+code)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.Copy(w, io.LimitReader(answer.Body, statusBytes))
}

// replyStatusOf responds with the status of the member that the query names, or of this node.
func (n *node) replyStatusOf(w http.ResponseWriter, r *http.Request) {
	id := n.options.id
	if of := r.URL.Query(); of.Has("of") {
		var err error
		if id, err = strconv.ParseUint(of.Get("of"), 10, 64); err != nil {
			replyText(w, 400, "of= is not a node id")
			return
		}
	}
	var m member
	n.now(func() { m = n.state.members[id] })
	switch {
	case id == n.options.id:
		n.replyStatus(w)
	case m.url != "":
		n.relayStatus(w, &peer{id: id, url: m.url})
	default:
		replyText(w, 404, "no member has the id %d", id)
	}
}
