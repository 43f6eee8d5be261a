// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestQuotaOfATopicRefusesHTTPSendsWith429(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	password := g.password()
	g.do("topic create orders -q 1")
	g.do("quota set --topic orders --bytes 1") // One message uses up hours.
	for _, want := range []int{http.StatusOK, http.StatusTooManyRequests} {
		body := strings.NewReader(`{"body":"` + strings.Repeat("x", 1000) + `"}`)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, g.says["console"]+"/api/v1/topics/orders/messages", body)
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("admin", password)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if _ = resp.Body.Close(); resp.StatusCode != want {
			t.Errorf("%s, want %d", resp.Status, want)
		}
	}
}

func TestQuotaOfAUserAppliesOverHTTP(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	password := g.password()
	g.do("topic create orders -q 1")
	g.do("quota set --user admin --bytes 1 --read-bytes 1") // one message uses up hours
	for _, request := range [][2]string{
		{"/topics/orders/messages", `{"body":"` + strings.Repeat("x", 10_000) + `"}`},
		{"/groups/billing/receive", `{"topic":"orders"}`},
	} {
		for _, want := range []int{http.StatusOK, http.StatusTooManyRequests} {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, g.says["console"]+"/api/v1"+request[0], strings.NewReader(request[1]))
			if err != nil {
				t.Fatal(err)
			}
			req.SetBasicAuth("admin", password)
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			if _ = resp.Body.Close(); resp.StatusCode != want {
				t.Errorf("%s: %s, want %d", request[0], resp.Status, want)
			}
		}
	}
}
