// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"strings"
	"testing"
)

func TestUsageOfANamespace(t *testing.T) {
	t.Parallel()
	s, b := startOrders(t, 0)
	s.must(t, "POST", "/topics", object{"name": "media%clips", "queues": 1}, nil)
	s.must(t, "POST", "/topics/media%25clips/messages", object{"body": strings.Repeat("x", 3000)}, nil)
	b.open("/namespaces")
	b.dialog("[data-open=limit]", "")
	b.set("name", "media")
	b.set("storedBytes", "2048")
	b.save()
	b.find("td", "/ 2.0 KiB")
	b.screenshot("namespaces", true)
	b.press("td a", "media")
	b.find("#full", "Sends to namespace media are refused")
	b.find("#topics td", "media%clips")
	b.find("[data-open=limit]", "Set limits")
	b.until(`document.querySelectorAll("#charts canvas").length === 3`)
	b.screenshot("namespace", true)
	b.show(360, 740, "light")
	b.until(`document.documentElement.scrollWidth <= 360`)
}
