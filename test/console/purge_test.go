// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import "testing"

func TestPurgeDialog(t *testing.T) {
	s := startServer(t, nil)
	if err := s.call("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil); err != nil {
		t.Fatal(err)
	}
	if err := s.call("POST", "/topics/orders/messages", map[string]any{"body": "a"}, nil); err != nil {
		t.Fatal(err)
	}
	b := openBrowser(t, s)
	b.login()
	b.open("/topics/orders")
	b.press("button", "Purge")
	b.press("dialog[open] [name=all]", "")
	b.do(enter("dialog[open] [data-confirm]", "orders"))
	b.press("dialog[open] button", "Purge")
	b.find("dialog[open] .error", "1 unread message")
	b.follow("dialog[open] button", "Purge")
	b.find("#toast", "Messages removed: 1.")
}
