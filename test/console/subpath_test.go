// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
)

// The proxy removes its path from requests and adds no headers, like nginx by default. It serves nothing outside of the path.
func TestBelowThePathOfAProxy(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	target, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/tools/mq/", http.StripPrefix("/tools/mq", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host
	}}))
	proxy := httptest.NewServer(mux)
	t.Cleanup(proxy.Close)
	s.url = proxy.URL + "/tools/mq"

	b := openBrowser(t, s)
	b.login()
	b.open("/topics")
	b.press("button", "Create a topic")
	b.do(enter("dialog[open] input[name=name]", "returns"))
	b.follow("dialog button", "Create")
	b.find("h1", "returns")
	b.press("button", "Start")
	b.until(`source?.readyState === 1`)
	b.press("button", "Send a message")
	b.do(enter("dialog[open] textarea[name=body]", "parcel 77"), enter("dialog[open] input[name=keys]", "ka,kb"))
	b.press("dialog button", "Send")
	b.find("#toast", "is one key")
	b.find(".tail", "parcel 77")
	b.follow(".tail a", ":")
	b.find("pre", "parcel 77")
}

func TestOverTLS(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	s.url = strings.Replace(s.url, "http:", "https:", 1)
	b := openBrowser(t, s)
	b.login()
	b.open("/topics")
	b.dialog("button", "Create a topic")
	b.set("name", "returns")
	b.save()
	b.find("h1", "returns")
	b.open("/reference")
	b.find("pre", s.url+"/api/v1/topics")
}
