// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package route

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

type noHandler struct{}

func (noHandler) ServeCommand(*remoting.Exchange) {}

func TestAddressWithHTTPPrefix(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"http://host:9876", "http://host:9876/"} {
		if a, err := ParseAddresses(text); err != nil || !slices.Equal(a.Fixed, []string{"host:9876"}) || a.ListURLs != nil {
			t.Errorf("%s: %+v, %v", text, a, err)
		}
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := remoting.NewServer(noHandler{}, remoting.DefaultConfig())
	go func() { _ = server.Serve(l) }()
	defer func() { _ = server.Close() }()
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(w, "listed:1") }))
	defer web.Close()
	for url, want := range map[string]string{"http://" + l.Addr().String(): l.Addr().String(), web.URL: "listed:1"} {
		a, err := ParseAddresses(url)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := NewNameServers(a, nil, time.Second).All(t.Context()); err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("%s: %v, %v, want %s", url, got, err, want)
		}
	}
}
