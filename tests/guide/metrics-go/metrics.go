// Package metrics has the guide's code that joins a host's metrics with those of client_golang. The
// script bindings/go/run tests it.
package metrics

// ANCHOR: metrics

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/raftcore/raftcore/bindings/go/host"
)

func allMetrics(h *host.Host) http.Handler {
	ofHost := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		text := httptest.NewRecorder()
		h.Metrics().ServeHTTP(text, httptest.NewRequest("GET", "/", nil))
		parser := expfmt.NewTextParser(model.UTF8Validation)
		families, err := parser.TextToMetricFamilies(text.Body)
		return slices.Collect(maps.Values(families)), err
	})
	both := prometheus.Gatherers{prometheus.DefaultGatherer, ofHost}
	return promhttp.HandlerFor(both, promhttp.HandlerOpts{})
}

// ANCHOR_END: metrics
