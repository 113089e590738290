package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// Requests to a peer carry the cluster's secret, so they must not follow redirects or use proxies.
func TestPeerRequestsUseNoProxyAndFollowNoRedirect(t *testing.T) {
	p := newPeers(&node{options: &options{id: 1, clusterID: "kv", secret: "the secret"}})
	for name, client := range map[string]*http.Client{"posts": p.posts, "streams": p.streams} {
		if client.Transport.(*http.Transport).Proxy != nil {
			t.Errorf("%s may go through a proxy", name)
		}
	}
	heard := ""
	stranger := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		heard = r.Header.Get("Raft-Secret")
	}))
	defer stranger.Close()
	redirecting := httptest.NewServer(http.RedirectHandler(stranger.URL, http.StatusFound))
	defer redirecting.Close()
	to := &peer{id: 2, url: redirecting.URL, isReachable: true}
	answer, err := p.ask(to, http.MethodGet, "/status", nil, 10*time.Second)
	must(t, err)
	must(t, answer.Body.Close())
	if answer.StatusCode != http.StatusFound || heard != "" {
		t.Errorf(
			"got status %d and the redirect target received the secret %q; want 302 and no secret",
			answer.StatusCode, heard)
	}
}

func TestIdleConnectionsAreClosed(t *testing.T) {
	server, err := serve("http://127.0.0.1:0", http.NotFound, make(chan error, 1))
	must(t, err)
	defer stop(server)
	if server.IdleTimeout <= 0 || server.ReadHeaderTimeout <= 0 {
		t.Errorf("the server needs idle and read-header timeouts; its idle timeout is %v",
			server.IdleTimeout)
	}
}
