// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// rendered returns the HTML of a page.
func rendered(page string, data any) string {
	w := httptest.NewRecorder()
	newPages().show(w, httptest.NewRequest(http.MethodGet, "/", nil), nil, page, http.StatusOK, data)
	return w.Body.String()
}

func TestOldOrIncompleteDataIsReported(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{interval: time.Hour})
	w := r.console.watcher
	snaps, err := w.snapshots(t.Context())
	if err != nil || len(snaps) != 1 {
		t.Fatalf("snapshots %v, error %v", snaps, err)
	}
	old, incomplete := *snaps[0], *snaps[0]
	old.GroupsAt = old.GroupsAt.Add(-4 * time.Hour)
	incomplete.Incomplete = true
	incomplete.Groups = nil
	for want, s := range map[string]*snapshot{"Some data is 4 h": &old, "was incomplete": &incomplete} {
		w.mu.Lock()
		w.snaps = []*snapshot{s}
		w.mu.Unlock()
		for _, path := range []string{"/", "/groups", "/topics", "/dead-letters", apiPath + "/groups"} {
			req := httptest.NewRequest(http.MethodGet, path, nil)
			req.SetBasicAuth("admin", r.console.FirstPassword())
			resp := httptest.NewRecorder()
			r.console.ServeHTTP(resp, req)
			text := resp.Header().Get("Goddard-Warning") + resp.Body.String()
			if !strings.Contains(text, want) || strings.Contains(text, "Everything works.") {
				t.Errorf("%s does not warn %q: %s", path, want, text)
			}
		}

		unmeasured := *s
		unmeasured.Cluster = "other"
		(&clusterWatch{puts: map[string][]int64{}}).store(w.history, &unmeasured)
		if w.history.has("other/"+seriesLag) || !w.history.has("other/"+seriesIn) {
			t.Errorf("%s: the history must get the rates of the brokers, but no lag", want)
		}
	}
}

func TestLabelsSayWhatIsShown(t *testing.T) {
	t.Parallel()
	down := &serversPage{Known: true, Servers: []serverRow{{Role: "voter", Down: true}}}
	for want, html := range map[string]string{
		"its vote is missing":          rendered("servers", down),
		"Producer group (gRPC: topic)": rendered("producers", &producerList{Producers: []producerRow{{}}}),
	} {
		if !strings.Contains(html, want) {
			t.Errorf("no %q in %s", want, html)
		}
	}
}
