// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// find waits until an element with a selector contains a text.
func (b *browser) find(selector, text string) {
	b.t.Helper()
	b.until(fmt.Sprintf("[...document.querySelectorAll(%q)].some(e => e.innerText.includes(%q))", selector, text))
}

// press clicks the visible element with a selector that contains a text.
func (b *browser) press(selector, text string) {
	b.t.Helper()
	b.do(pressOn(selector, text))
}

// leave runs a step that leads to another page, and waits until that is loaded. The next steps could otherwise still work on the page before,
// and a request of that page could end a later one.
func (b *browser) leave(step func()) {
	b.t.Helper()
	b.until(`document.readyState === "complete" && (window.left = true)`)
	step()
	b.until(`!window.left && document.readyState === "complete"`)
}

// follow presses an element that leads to another page.
func (b *browser) follow(selector, text string) {
	b.t.Helper()
	b.leave(func() { b.press(selector, text) })
}

// until waits until a condition in JavaScript is true, also if a page is being loaded meanwhile.
func (b *browser) until(condition string) {
	b.t.Helper()
	for end := time.Now().Add(timeout); ; time.Sleep(20 * time.Millisecond) {
		if ok, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](condition)); err == nil && ok {
			return
		} else if time.Now().After(end) {
			text, _ := chromedp.Run(b.ctx, chromedp.Text(chromedp.CSS("body")))
			at, _ := chromedp.Run(b.ctx, chromedp.Location())
			b.t.Fatalf("%s: not true within %s (%v)\nat %s:\n%.3000s", condition, timeout, err, at, text)
		}
	}
}

// TestTasks does in Chromium what operators do with the console.
func TestTasks(t *testing.T) {
	s := startServer(t, nil, "--set", "fallingBehindTimeout=0")
	s.fill(t)
	b := openBrowser(t, s)
	b.login()

	t.Run("see whether the cluster is healthy", func(t *testing.T) {
		b.t = t
		b.find(".alarm", "Group mailer: New dead letters in the last 10 minutes: 500.")
		b.find(".alarm", "messages exist only once: broker-a")
		b.find(".tile", "500")
		b.find("td", "analytics")
		b.until(`document.querySelectorAll(".chart canvas").length == 4`)
	})
	t.Run("find the message with order id 4711, see its life, send it again", func(t *testing.T) {
		b.t = t
		b.leave(func() { b.do(enter("header input[type=search]", "4711\r")) })
		b.follow(".messages td a", ":")
		b.find("pre", `"orderId": 4711`)
		b.find(".timeline", "Consumed by group billing")
		b.find("td", "in flight") // analytics has pulled it, and is slow
		b.press("[role=tab]", "Hex")
		b.find("pre", "7b 22 6f 72")
		b.press("button", "Send again")
		b.follow("dialog button", "Send again")
		b.find("#toast", "sent to topic orders again")
		b.accessible()
	})
	t.Run("find out why a group is behind, and reset its offsets", func(t *testing.T) {
		b.t = t
		// Until now, the check was off, so that the overview was healthy however slowly the test ran.
		set := goddard("config", "set", "fallingBehindTimeout=24000", "consumerGroupCheckInterval=1000",
			"--broker", "broker-a", "-n", s.nameServer)
		if out, err := set.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		b.open("/groups")
		b.follow("td a", "analytics")
		b.find(".problems", "Messages arrive faster than they are consumed")
		b.find("table", "orders: *")
		b.accessible()
		b.follow("td a", "@")
		b.find("pre", "goroutine")
		b.open("/groups/analytics")
		b.press("button", "Reset offsets")
		b.until(`document.querySelector("dialog[open] [name=to]:invalid") !== null`) // nothing is chosen yet
		b.press("dialog label", "at this time")
		b.press("dialog button", "Preview")
		b.find("dialog .error", "enter the time")
		b.press("dialog label", "after the newest message")
		b.follow("dialog button", "Preview")
		b.find("h1", "Reset offsets")
		b.do(enter("[data-confirm]", "analytic"))
		b.press("button", "Reset offsets")
		b.until(`document.querySelector("[data-confirm]:invalid") !== null`) // the name is not complete
		b.do(enter("[data-confirm]", "s"))
		b.follow("button", "Reset offsets")
		b.find("#toast", "continues at the new offsets")
		b.find(".notice", "skipped")
	})
	t.Run("resend a selection of dead letters, and all with a reason", func(t *testing.T) {
		b.t = t
		b.open("/dead-letters")
		b.follow("td a", "mailer")
		b.find(".reasons", "550 mailbox unavailable")
		b.accessible()
		b.until(`(() => { const boxes = [...document.querySelectorAll("tbody input")].slice(0, 3); boxes.forEach(b => b.click()); return boxes.length == 3; })()`)
		b.press(".selection button", "Resend the selected ones")
		b.find("dialog[open] .plan", "3")
		b.follow("dialog button", "Resend")
		b.find(".job", "3 of 3 sent")
		b.open("/dead-letters/mailer")
		b.follow(".reasons a", "connection refused")
		b.press(".head button", "Resend th") // these, or the ones not resent yet
		b.find("dialog[open] .plan li", "")
		b.set("rate", "0")
		b.follow("dialog button", "Resend")
		b.find(".job", "failed again")
		b.find(".reasons", "connection refused")
	})
	t.Run("change only the access of a topic", func(t *testing.T) {
		b.t = t
		b.open("/topics/invoices")
		b.press("button", "Settings")
		b.do(chromedp.SetValue(chromedp.CSS("dialog[open] [name=permission]"), "4"))
		b.follow("dialog[open] button", "Save")
		b.find("#toast", "Changed the access at broker-a.")
		b.find(".badge", "read only")
	})
	t.Run("create a topic, follow it live, send, and delete it", func(t *testing.T) {
		b.t = t
		b.open("/topics")
		b.accessible()
		b.press("button", "Create a topic")
		b.do(enter("dialog[open] input[name=name]", "returns"))
		b.follow("dialog button", "Create")
		b.find("h1", "returns")
		b.do(enter("[data-tail] [name=sql]", "price >"))
		b.press("button", "Start")
		b.find(".error[data-tail-state]", "price >") // why the filter is refused
		b.do(chromedp.SetValue(chromedp.CSS("[data-tail] [name=sql]"), ""))
		b.press("button", "Start")
		b.until(`source?.readyState === 1`)
		if err := s.call("POST", "/topics/returns/messages", map[string]any{"body": "parcel 77", "keys": "77"}, nil); err != nil {
			t.Fatal(err)
		}
		b.find(".tail", "parcel 77")
		b.do(enter("[data-tail] [name=text]", "console\r")) // a new filter takes effect at once
		b.until(`source?.readyState === 1 && source.url.includes("text=console") && !document.querySelector(".tail td")`)
		b.press("button", "Send a message")
		b.do(enter("dialog[open] textarea[name=body]", "from the console"))
		b.press("dialog button", "Send")
		b.find(".tail", "from the console") // it is still followed
		b.follow("#toast a", "Show the message")
		b.find("pre", "from the console")
		b.open("/topics/orders")
		b.press("button", "Delete")
		b.find("dialog[open] .plan", "analytics") // has unread messages
		b.open("/topics/returns")
		b.press("button", "Delete")
		b.do(enter("dialog[open] [data-confirm]", "returns"))
		b.follow("dialog button", "Delete")
		b.find("#toast", "was deleted")
	})
	t.Run("cancel a timed message, and commit a transaction", func(t *testing.T) {
		b.t = t
		b.open("/timers")
		b.find("h1", "40")
		b.accessible()
		b.follow("td a", ":")
		b.find("pre", "Your cart is waiting")
		b.accessible()
		b.open("/timers")
		b.press("td button", "Cancel delivery")
		b.follow("dialog[open] button", "Cancel delivery")
		b.find("h1", "39")
		b.press("td button", "Deliver now")
		b.follow("dialog[open] button", "Deliver now")
		b.find("#toast", "was delivered")
		b.find("h1", "38")
		b.open("/transactions")
		b.find("td", "checkout")
		b.follow("td a", ":")
		b.find("pre", "49.9")
		b.press("button", "Commit")
		b.follow("dialog button", "Commit")
		b.find("#toast", "was committed")
	})
	t.Run("change a setting of a broker", func(t *testing.T) {
		b.t = t
		b.open("/brokers")
		b.follow("td a", "broker-a")
		b.find(".settings", "transactionCheckInterval")
		b.accessible()
		b.leave(func() { // the choice submits the form
			b.do(enter("#settings input[type=search]", "fileReservedTime"), chromedp.SetValue(chromedp.CSS("#settings select"), "all"))
		})
		b.press("td button", "Change")
		b.until(`document.activeElement.name === "value"`)
		b.find("dialog[open] .notice", "cannot be restored")
		b.do(chromedp.SetValue(chromedp.CSS("dialog[open] [name=value]"), "48"))
		b.press("dialog button", "Change")
		b.find("dialog[open] .plan", "fileReservedTime=48")
		b.follow("dialog button", "Change")
		b.find("#toast", "fileReservedTime was changed")
		b.find(".changed", "48")
	})
	t.Run("create a user, and read the audit log", func(t *testing.T) {
		b.t = t
		b.open("/users")
		b.press("button", "Create a user")
		b.do(enter("dialog[open] [name=name]", "alice"), enter("dialog[open] [name=password]", "correct horse"))
		b.follow("dialog button", "Create")
		b.find("td", "alice")
		b.accessible()
		b.open("/audit?q=delete")
		b.find("td", "returns")
		b.accessible()
	})
	t.Run("dark, Chinese, and on a phone", func(t *testing.T) {
		b.t = t
		b.open("/")
		b.follow("header button", "中文")
		b.find("nav", "消费组")
		b.follow("header button", "English")
		b.find("nav", "Consumer groups")
		b.show(1360, 900, "dark")
		b.accessible()
		b.show(1280, 800, "light")
		b.open("/messages?topic=orders")
		b.accessible()
		b.show(390, 844, "light")
		b.open("/audit?q=reset+offsets")
		b.until(`[...document.querySelectorAll("tbody td")].every(e => e.checkVisibility() && e.getBoundingClientRect().right <= innerWidth)`)
		b.find("td", "oldOffsets")
		b.open("/dead-letters/mailer?reason=refused")
		b.until(`[...document.querySelectorAll("tbody .badge")].some(e => e.innerText === "resent" && e.getBoundingClientRect().right <= innerWidth)`)
		for _, path := range []string{"/", "/topics", "/topics/orders", "/groups", "/groups/analytics", "/dead-letters/mailer", "/messages?key=4711", "/timers", "/transactions", "/servers", "/brokers", "/users", "/audit", "/reference"} {
			b.open(path)
			if width := run(b, chromedp.Evaluate[float64]("document.documentElement.scrollWidth")); width > 390 {
				t.Errorf("%s is %v pixels wide on a phone", path, width)
			}
			b.accessible()
		}
		b.do(click("[data-toggle=menu]"), visible("nav#menu a[href$='topics']"))
		b.follow("nav#menu button", "中文")
		b.find("h1", "API")
	})
	b.t = t
}

// accessibilityFaults returns what screen readers and people with weak eyes cannot use on the page.
const accessibilityFaults = `(() => {
	const faults = [];
	const shown = e => e.checkVisibility({ visibilityProperty: true });
	const name = e => (e.getAttribute("aria-label") || e.innerText || e.title || [...(e.labels ?? [])].map(l => l.innerText).join(" ") || e.querySelector("img[alt]")?.alt || "").trim();
	for (const e of document.querySelectorAll("a, button, summary, input:not([type=hidden]), select, textarea"))
		if (shown(e) && !name(e)) faults.push("no name: " + e.outerHTML.slice(0, 150));
	for (const e of document.querySelectorAll("img:not([alt]), svg[role=img]:not([aria-label])")) faults.push("no description: " + e.outerHTML.slice(0, 150));
	if (document.querySelectorAll("h1").length !== 1) faults.push("the page needs one h1");
	const ids = [...document.querySelectorAll("[id]")].map(e => e.id);
	for (const id of ids) if (ids.indexOf(id) !== ids.lastIndexOf(id)) faults.push("id used twice: " + id);
	for (const form of document.querySelectorAll("form")) {
		const boxes = [...form.querySelectorAll("input:not([type=hidden]), select, textarea, button")].filter(shown).map(e => [e, e.getBoundingClientRect()]);
		for (const [i, [e, a]] of boxes.entries()) for (const [, b] of boxes.slice(i + 1))
			if (a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1) faults.push("another field covers " + e.outerHTML.slice(0, 150));
	}
	const canvas = document.createElement("canvas").getContext("2d", { willReadFrequently: true });
	const rgb = color => { canvas.clearRect(0, 0, 1, 1); canvas.fillStyle = color; canvas.fillRect(0, 0, 1, 1); return canvas.getImageData(0, 0, 1, 1).data; };
	const light = c => [0.2126, 0.7152, 0.0722].reduce((sum, f, i) => { const v = c[i] / 255; return sum + f * (v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4); }, 0);
	const back = e => { for (; e; e = e.parentElement) { const c = rgb(getComputedStyle(e).backgroundColor); if (c[3] === 255) return c; } return [255, 255, 255]; };
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	while (texts.nextNode()) {
		const e = texts.currentNode.parentElement;
		if (!texts.currentNode.data.trim() || !shown(e) || e.closest("svg, noscript, option, :disabled")) continue;
		const [a, b] = [light(rgb(getComputedStyle(e).color)), light(back(e))].sort((x, y) => y - x);
		const contrast = (a + 0.05) / (b + 0.05);
		if (contrast < 4.5) faults.push("contrast " + contrast.toFixed(1) + ": " + e.outerHTML.slice(0, 120));
	}
	return [...new Set(faults)].slice(0, 10).join("\n");
})()`

// accessible checks the current page.
func (b *browser) accessible() {
	b.t.Helper()
	if faults := run(b, chromedp.Evaluate[string](accessibilityFaults)); faults != "" {
		at, _ := url.Parse(run(b, chromedp.Location()))
		b.t.Errorf("%s:\n%s", at.Path, strings.TrimSpace(faults))
	}
}
