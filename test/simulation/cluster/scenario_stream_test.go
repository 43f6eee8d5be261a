// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"bytes"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Each new master compresses, too. The log, which is all that is compressed, never gets a secret key.
func TestReplicationBetweenRacksIsCompressed(t *testing.T) {
	p, err := newPlan(1, split("one-group,http,normal,users"), nil, true)
	if err != nil {
		t.Fatal(err)
	}
	p.shape.racks = 3
	p.follow(t, nil, func(w *world) {
		for _, s := range w.servers()[:2] {
			w.promote(s)
			changeUsers(w, nil)
			w.sleep(5 * time.Second)
			plain, sent := w.sumOf(s, "goddard_broker_replication_plain_bytes_total"), w.sumOf(s, "goddard_broker_replication_sent_bytes_total")
			if sent == 0 || sent > 0.8*plain {
				w.failf("%s has sent %.0f bytes for %.0f bytes of the log", s, sent, plain)
			}
			for _, name := range filesBelow(s.Disk, filepath.Join(dataDir, "store", "commitlog")) {
				if content, _ := vfs.ReadFile(s.Disk, name); bytes.Contains(content, []byte(operatorKey.SecretKey)) {
					w.failf("%s of %s has a secret key", name, s)
				}
			}
		}
	})
}

// sumOf adds up the series of a server's metric. It needs the feature http.
func (w *world) sumOf(s *server, metric string) (sum float64) {
	c := http.Client{Transport: &http.Transport{DialContext: w.operator.DialContext, DisableKeepAlives: true}}
	response, err := c.Get("http://" + s.Host + httpPort + "/metrics")
	w.must(err)
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(response.Body)
	w.must(err)
	for _, found := range regexp.MustCompile(`(?m)^`+metric+`(?:\{.*\})? (\S+)$`).FindAllSubmatch(page, -1) {
		value, err := strconv.ParseFloat(string(found[1]), 64)
		w.must(err)
		sum += value
	}
	return sum
}
