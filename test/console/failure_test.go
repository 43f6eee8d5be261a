// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"os"
	"syscall"
	"testing"
)

// TestBrokerFailure freezes a broker and kills it, while an operator looks at the console.
func TestBrokerFailure(t *testing.T) {
	s := startServer(t, nil)
	second := s.startBroker(t, "--set", "brokerName=second")
	signal := func(s os.Signal) {
		if err := second.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	b := openBrowser(t, s)
	b.login()
	b.find("td", "second") // the page refreshes itself
	if err := s.call("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil); err != nil {
		t.Fatal(err)
	}
	signal(syscall.SIGSTOP)
	b.open("/topics/orders")
	b.find(".notice", "these brokers do not respond: second")
	b.find("td", "broker-a")
	b.open("/")
	b.find(".problems", "does not respond")
	signal(syscall.SIGKILL)
	b.find(".problems", "has been missing")
	b.accessible()
	b.open("/messages?key=4711")
	b.find("main", "The message may be stored by a broker that does not respond: second")
	b.open("/brokers")
	b.show(390, 844, "light")
	b.screenshot("brokers-missing-phone", true)
	b.press("td button", "Forget")
	b.press("dialog[open] button", "Forget")
	b.find("#toast", "was forgotten")
	b.until(`![...document.querySelectorAll("td")].some(e => e.innerText.includes("second"))`)
}
