// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package route

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestErrorsHaveNoSecretOfAListURL(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/missing":
			http.NotFound(w, r)
		case "/broken":
			panic(http.ErrAbortHandler)
		}
	}))
	defer web.Close()
	host := strings.TrimPrefix(web.URL, "http://")
	for _, path := range []string{"/missing", "/broken", "/empty"} {
		_, err := readList(t.Context(), "http://hunter2:hunter2@"+host+path+"?token=hunter2")
		if err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), host+path) {
			t.Errorf("%s: %v", path, err)
		}
	}
	for _, text := range []string{"ftp://user:hunter2@list", "user:hunter2@list:9876", "http://user:hunter2,x@list"} {
		if _, err := ParseAddresses(text); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
