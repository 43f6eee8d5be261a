// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"net/http"
	"testing"
)

func TestApplicationUsesItsKeyOverHTTP(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	g.do("topic create orders salaries -q 1")
	key := g.keys("acl grant app --produce orders --consume orders --group billing").SecretKey
	expect := func(key, path, body string, want int) {
		t.Helper()
		if got := g.http("app", key, path, body); got != want {
			t.Errorf("%s %s: status %d, want %d", path, body, got, want)
		}
	}
	expect(key, "/topics/orders/messages", `{"body":"x"}`, http.StatusOK)
	expect(key, "/groups/billing/receive", `{"topic":"orders"}`, http.StatusOK)
	expect(key, "/topics/salaries/messages", `{"body":"x"}`, http.StatusForbidden)
	expect(key, "/topics/%25RETRY%25billing/messages", `{"body":"x"}`, http.StatusForbidden)
	const batch = `{"messages":[{"body":"x"}]}`
	expect(key, "/topics/orders/messages/batch", batch, http.StatusOK)
	expect(key, "/topics/salaries/messages/batch", batch, http.StatusForbidden)
	expect(key, "/topics/%25RETRY%25billing/messages/batch", batch, http.StatusForbidden)
	expect(key, "/groups/billing/receive", `{"topic":"salaries"}`, http.StatusForbidden)
	expect(key, "/groups/other/receive", `{"topic":"orders"}`, http.StatusForbidden)
	expect(key, "/groups/other/acknowledge", `{}`, http.StatusForbidden)
	expect(key, "/groups/billing/skip", `{"topic":"orders","place":"broker-a:0@0"}`, http.StatusUnauthorized)
	expect("wrong", "/groups/billing/acknowledge", `{}`, http.StatusUnauthorized)
	expect(key, "/groups/billing/acknowledge", `{}`, http.StatusOK)
	g.do("user update app --disable")
	expect(key, "/groups/billing/acknowledge", `{}`, http.StatusUnauthorized)
}
