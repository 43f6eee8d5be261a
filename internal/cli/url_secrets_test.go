// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCommandsPrintNoSecretOfAURL(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	list := strings.Replace(web.URL, "://", "://user:hunter2@", 1) + "/list?token=hunter2"
	for _, line := range []string{
		"broker -p --set metricsGrpcExporterTarget=" + list,
		"broker -p --set metricsGrpcExporterTarget=user:hunter2@127.0.0.1:4317",
		"broker -p --set metricsGrpcExporterTarget:" + list,
		"broker -p --set listenPort=" + list,
		"broker -p -n " + list,
		"broker -p --listener " + list,
		"proxy -p -n " + list,
		"doctor --data " + t.TempDir() + " --set listenPort=" + list,
		"topic list -n " + list,
	} {
		if _, out := runWords(t, strings.Fields(line)...); strings.Contains(out, "hunter2") || !strings.Contains(out, "***") {
			t.Errorf("goddard %s:\n%.1000s", line, out)
		}
	}
}
