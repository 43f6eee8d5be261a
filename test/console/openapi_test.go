// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers/gorillamux"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

// TestEpochs looks at a broker whose master a controller has elected.
func TestEpochs(t *testing.T) {
	addr := testport.Addr(testport.Claim(t))
	s := startServer(t, nil, "--nameserver-listen", addr, "--ha-listen", "127.0.0.1:0", "--join", addr)
	var page struct {
		Epochs []struct{ Epoch, Start, End int64 }
	}
	for end := time.Now().Add(timeout); len(page.Epochs) == 0; time.Sleep(20 * time.Millisecond) {
		if err := s.call("GET", "/brokers/broker-a", nil, &page); time.Now().After(end) {
			t.Fatalf("the broker has no epoch: %v", err)
		}
	}
	if e := page.Epochs[0]; len(page.Epochs) != 1 || e.Epoch != 1 || e.Start != 0 || e.End <= 0 {
		t.Errorf("the epochs are %+v, want one that begins at 0", page.Epochs)
	}
}

// openAPIOf returns the valid document of a server, and a function that checks a request and its response against it.
func openAPIOf(t *testing.T, s *server) (*openapi3.T, func(method, path string, in any) []byte) {
	resp, err := http.Get(s.url + "/api/v1/openapi.json") // without a login
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	if err != nil {
		t.Fatal(err)
	}
	document, err := openapi3.NewLoader().LoadFromData(data)
	if err != nil {
		t.Fatal(err)
	}
	if err := document.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	document.Servers = openapi3.Servers{{URL: s.url + "/api/v1"}}
	router, err := gorillamux.NewRouter(document)
	if err != nil {
		t.Fatal(err)
	}
	check := func(method, path string, in any) []byte {
		t.Helper()
		body, _ := json.Marshal(in)
		req, _ := http.NewRequest(method, s.url+"/api/v1"+path, bytes.NewReader(body))
		req.SetBasicAuth("admin", s.password)
		if in == nil {
			req, _ = http.NewRequest(method, s.url+"/api/v1"+path, nil)
			req.SetBasicAuth("admin", s.password)
		} else {
			req.Header.Set("Content-Type", "application/json")
		}
		route, parameters, err := router.FindRoute(req)
		if err != nil {
			t.Fatalf("%s %s: %v", method, path, err)
		}
		input := &openapi3filter.RequestValidationInput{Request: req, PathParams: parameters, Route: route, Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc}}
		if err := openapi3filter.ValidateRequest(t.Context(), input); err != nil {
			t.Errorf("%s %s: %v", method, path, err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		out, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s %s: %s: %s", method, path, resp.Status, out)
			return out
		}
		response := &openapi3filter.ResponseValidationInput{RequestValidationInput: input, Status: resp.StatusCode, Header: resp.Header, Options: input.Options}
		if err := openapi3filter.ValidateResponse(t.Context(), response.SetBodyBytes(out)); err != nil {
			t.Errorf("%s %s: %v", method, path, err)
		}
		return out
	}
	return document, check
}

// TestOpenAPI checks that the document is valid, and that requests and responses of all GET operations and of some changes match it.
func TestOpenAPI(t *testing.T) {
	s := startServer(t, nil)
	document, check := openAPIOf(t, s)
	check("POST", "/topics", map[string]any{"name": "orders", "queues": 2})
	check("POST", "/groups", map[string]any{"name": "billing"})
	var sent struct{ Place string }
	if err := json.Unmarshal(check("POST", "/topics/orders/messages", map[string]any{"body": "{}", "keys": "1"}), &sent); err != nil {
		t.Fatal(err)
	}
	check("POST", "/groups/billing/receive", map[string]any{"topic": "orders", "waitSeconds": 1})
	for end := time.Now().Add(timeout); ; time.Sleep(100 * time.Millisecond) {
		var list struct{ Total int }
		if err := s.call("GET", "/groups?q=billing", nil, &list); err == nil && list.Total == 1 {
			break
		} else if time.Now().After(end) {
			t.Fatal("the group is not in the list")
		}
	}
	if out, err := exec.Command(binary(), "topic", "create", "chats", "-a", "message.type=LITE", "-n", s.nameServer).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	values := strings.NewReplacer("{topic}/lite", "chats/lite", "{topic}", "orders", "{place}", url.PathEscape(sent.Place), "{group}", "billing", "{broker}", "broker-a")
	checked := 0
	for path, item := range document.Paths.Map() {
		isFile := strings.HasSuffix(path, "/body") || strings.HasSuffix(path, "/export") || strings.HasSuffix(path, "/download")
		if item.Get == nil || strings.HasSuffix(path, "/tail") || isFile {
			continue // not JSON
		}
		path = values.Replace(path)
		if strings.HasSuffix(path, "/offsets") {
			path += "?topic=orders&to=end"
		}
		if path == "/messages/search" {
			path += "?topic=orders"
		}
		if strings.HasSuffix(path, "/purge/plan") {
			path += "?all=true"
		}
		if path == "/history" {
			path += "?series=in"
		}
		if path == "/activity" { // It needs access control.
			secured := startServer(t, nil, "--auth")
			_, checkSecured := openAPIOf(t, secured)
			checkSecured("POST", "/topics", map[string]any{"name": "orders"})
			checkSecured("POST", "/topics/orders/messages", map[string]any{"body": "{}"})
			checkSecured("GET", path+"?user=admin", nil)
			continue
		}
		if !strings.Contains(path, "{") {
			check("GET", path, nil)
			checked++
		}
	}
	if checked < 20 {
		t.Errorf("only %d operations were checked", checked)
	}
}
