package metrics

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/raftcore/raftcore/bindings/go/host"
)

type nothing struct{}

func (*nothing) Apply([]byte, host.At) ([]byte, error) { return nil, nil }
func (*nothing) Save(io.Writer) error                  { return nil }
func (*nothing) Restore(io.Reader) error               { return nil }

// scrape asks for a compressed response, as Prometheus does.
func scrape(t *testing.T, url string) (*http.Response, string) {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response, string(body)
}

func TestOneCompressedResponseHasBothSetsOfMetrics(t *testing.T) {
	options := host.Options{ID: 1, Members: map[uint64]string{1: "127.0.0.1:0"}}
	options.Timeout = time.Minute
	h, group, err := host.Start(t.TempDir(), options, &nothing{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	if _, err := group.Propose(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(allMetrics(h))
	defer server.Close()
	response, body := scrape(t, server.URL)
	if response.StatusCode != http.StatusOK || !response.Uncompressed {
		t.Fatalf("%v: %s", response, body)
	}
	for _, part := range []string{"\ngo_goroutines ", `raftcore_host_term{group="1"}`, "_bucket{"} {
		if !strings.Contains(body, part) {
			t.Errorf("%q is missing in %s", part, body)
		}
	}
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	if response, body := scrape(t, server.URL); response.StatusCode == http.StatusOK {
		t.Errorf("a closed host passes unnoticed: %s", body)
	}
}
