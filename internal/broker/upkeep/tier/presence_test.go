// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/archive"
)

func TestLocalFilesStayUnlessS3HasTheObject(t *testing.T) {
	t.Parallel()
	var b archive.Builder
	b.Reset(archive.Topic)
	index := b.Add([]byte("index"))
	dir := t.TempDir()
	ref, err := archiveAt(t, dir).Put(t.Context(), "x", &b)
	if err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(filepath.Join(dir, ref.Name))
	if err != nil {
		t.Fatal(err)
	}
	const page = "<html><body>Please log in to use this network.</body></html>"
	for name, row := range map[string]struct {
		status int
		body   string
		passes bool
	}{
		"whole object":            {200, string(whole), true},
		"web page":                {200, page, false},
		"web page without a date": {200, page, false},
		"truncated object":        {200, string(whole[:len(whole)-1]), false},
		"no right":                {403, "<Error><Code>AccessDenied</Code></Error>", false},
		"cold":                    {403, "<Error><Code>InvalidObjectState</Code></Error>", false},
		"disabled key":            {400, "<Error><Code>KMS.DisabledException</Code></Error>", false},
		"outage":                  {507, "", true},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if !strings.HasSuffix(name, "without a date") {
				w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
			}
			w.WriteHeader(row.status)
			fmt.Fprint(w, row.body)
		}))
		t.Cleanup(server.Close)
		l, _ := archive.Parse("s3://bucket?region=test&endpoint=" + server.URL)
		a, err := l.Open(func(key string) string {
			return map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"}[key]
		})
		if err != nil {
			t.Fatal(err)
		}
		tier := &Tier{d: Deps{Archive: a, Logger: slog.New(slog.DiscardHandler)}}
		o := new(object)
		o.Name, o.Size, o.Index = "x", ref.Size, index
		tier.search(t.Context(), "tier/", []*object{o})
		if passed, alerts := tier.presence.passed["x"], tier.reads.failures.Load() > 0; passed != row.passes || alerts == row.passes {
			t.Errorf("%s: passed %t, alert %t: %v", name, passed, alerts, tier.presence.missing)
		}
	}
}

func archiveAt(t *testing.T, dir string) *archive.Archive {
	t.Helper()
	a, err := (&Config{URL: "file://" + dir}).Open(nil)
	if err != nil {
		t.Fatal(err)
	}
	return a
}
