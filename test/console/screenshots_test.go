// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// TestScreenshots writes pictures of all pages to the directory SCREENSHOTS: in both themes, as on a phone, and in Chinese. PAGES limits
// them to some names.
func TestScreenshots(t *testing.T) {
	if os.Getenv("SCREENSHOTS") == "" {
		t.Skip("SCREENSHOTS names no directory")
	}
	only := os.Getenv("PAGES")
	wanted := func(name string) bool { return only == "" || strings.Contains(" "+only+" ", " "+name+" ") }
	start := time.Now()
	s := startServer(t, func(data string) { writeHistory(t, data) })
	s.fill(t)
	if wanted("new") {
		screenshotsOfNewServer(t)
	}
	time.Sleep(time.Until(start.Add(75 * time.Second))) // the charts need some samples after the example history
	b := openBrowser(t, s)
	b.show(1360, 900, "light")
	b.screenshot("login", false)
	b.login()
	var found struct {
		Messages []struct{ Topic, Place string }
	}
	if err := s.call("GET", "/messages?topic=orders&key=4711", nil, &found); err != nil || len(found.Messages) == 0 {
		t.Fatal("there is no order 4711", err)
	}
	message := "/messages/" + found.Messages[0].Topic + "/" + found.Messages[0].Place
	// For docs/images.
	for _, p := range []struct{ name, path, theme string }{
		{"console-overview", "/?range=24h", "light"}, {"console-group", "/groups/analytics?range=6h", "light"},
		{"console-message", message, "dark"}, {"console-dead-letters", "/dead-letters/mailer", "light"},
	} {
		b.show(1200, 760, p.theme)
		b.open(p.path)
		b.screenshot(p.name, false)
	}
	pages := []struct{ name, path string }{
		{"overview", "/?range=6h"}, {"topics", "/topics"}, {"topic", "/topics/orders?range=24h"}, {"groups", "/groups"}, {"group", "/groups/analytics?range=6h"},
		{"messages", "/messages?topic=orders"}, {"message", message}, {"deadletters", "/dead-letters"},
		{"deadletter", "/dead-letters/mailer"}, {"timers", "/timers"}, {"transactions", "/transactions"}, {"brokers", "/brokers"}, {"broker", "/brokers/broker-a"},
		{"status", "/status"}, {"producers", "/producers"}, {"users", "/users"}, {"audit", "/audit"}, {"reference", "/reference"}, {"search", "/search?q=o"},
		{"reset", "/groups/analytics/offsets?topic=orders&to=end"}, {"account", "/account"}, {"error", "/topics/missing"},
	}
	for _, p := range pages {
		if !wanted(p.name) {
			continue
		}
		b.show(1360, 900, "light")
		b.open(p.path)
		b.screenshot(p.name, true)
		b.show(1360, 900, "dark")
		b.screenshot(p.name+"-dark", true)
		b.show(390, 844, "light")
		b.do(chromedp.Sleep(50 * time.Millisecond))
		b.screenshot(p.name+"-phone", true)
		b.until(`(document.cookie = "lang=zh; path=/") !== ""`)
		b.show(1360, 900, "light")
		b.open(p.path)
		b.screenshot(p.name+"-zh", true)
		b.until(`(document.cookie = "lang=en; path=/") !== ""`)
	}
	for _, d := range []struct{ path, id string }{
		{"/topics", "create"}, {"/topics/orders", "send"}, {"/topics/orders", "settings"}, {"/topics/orders", "delete"}, {"/groups/analytics", "reset"},
		{"/groups/analytics", "delete"}, {message, "resend"}, {"/dead-letters/mailer", "resend"}, {"/brokers/broker-a", "change"}, {"/users", "change-admin"},
	} {
		if !wanted("dialogs") {
			break
		}
		b.show(1360, 900, "light")
		b.open(d.path)
		b.dialog(fmt.Sprintf("[data-open=%q]", d.id), "")
		name := "dialog-" + strings.Split(d.path, "/")[1] + "-" + d.id
		b.screenshot(name, false)
		b.show(390, 844, "dark")
		b.screenshot(name+"-phone", false)
	}
}

// screenshotsOfNewServer writes pictures of pages that have nothing to show yet.
func screenshotsOfNewServer(t *testing.T) {
	s := startServer(t, nil)
	phone := openBrowser(t, s)
	phone.show(390, 844, "dark")
	phone.screenshot("login-phone", false)
	b := openBrowser(t, s)
	b.show(1360, 900, "light")
	b.login()
	for _, path := range []string{"/", "/topics", "/groups", "/messages", "/messages?key=4711", "/dead-letters", "/timers", "/transactions", "/producers"} {
		b.open(path)
		b.screenshot("new-"+strings.NewReplacer("/", "", "?", "-", "=", "-").Replace(path), false)
	}
}
