// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"fmt"
	"strings"
	"testing"
)

// TestFindAMessageByAField goes from the page of a topic to the message whose JSON body has a field.
func TestFindAMessageByAField(t *testing.T) {
	s := startServer(t, nil)
	if err := s.call("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil); err != nil {
		t.Fatal(err)
	}
	var lines strings.Builder
	for i := range 120 {
		fmt.Fprintf(&lines, `{"order":{"id":%d},"note":"<b>text</b>"}`+"\n", 4700+i)
	}
	produce := goddard("produce", "orders", "-n", s.nameServer)
	produce.Stdin = strings.NewReader(lines.String())
	if out, err := produce.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	b := openBrowser(t, s)
	b.login()
	b.open("/topics/orders")
	b.find("#newest td", `{"id":4819},"note":"<b>text</b>"`)
	b.find(".tile", "Still stored from the last 24 hours")
	b.screenshot("topic-newest", false)
	b.follow("#newest a", "Search by content")
	b.find("#scan", "Found: 50. Searched: 50 of 120 messages.")

	// Hold the next request back, so that the search still runs when it is stopped.
	b.until(`(() => {
		const send = window.fetch;
		window.fetch = (url, options) => new Promise(resolve => {
			window.fetch = send;
			options.signal.onabort = () => resolve(send(url, options));
		});
		return true;
	})()`)
	b.press("#scan button", "Continue")
	b.press("#scan button", "Stop")
	b.find("#scan h2", "has not reached the end")
	b.press("#scan button", "Continue")
	b.find("#scan", "Found: 100. Searched: 100 of 120 messages.")

	// Each hint fits into its field, beside the padding and the arrow of a list.
	b.until(`[...document.querySelectorAll("#scan-form [placeholder]")].every(input => {
		const pen = document.createElement("canvas").getContext("2d"), style = getComputedStyle(input);
		pen.font = style.fontSize + " " + style.fontFamily;
		return pen.measureText(input.placeholder).width + 40 <= input.clientWidth;
	})`)

	b.do(enter("#scan-form [name=field]", "order.id=4711"))
	b.follow("#scan-form button", "Search")
	b.find("#scan h2", "The search is complete.")
	b.find("#scan", "Found: 1. Searched: 120 of 120 messages.")
	b.accessible()
	b.screenshot("search", false)
	b.follow("#scan td a", "")
	b.find("[data-tabs]", "4711")

	b.open("/messages/search?topic=orders&field=id%3D4711")
	b.find("#scan .notice", "No searched message has the path")

	b.open("/messages/search?topic=orders&field=a%3E1")
	b.until(`document.querySelector("#scan .head").innerText.trim() === "This search is not possible."`)
}
