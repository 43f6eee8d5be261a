// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

// The console does what it shows, also if the page or the cluster changes during a click or between two pages.

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// startFailing returns a server whose group billing makes a dead letter of each order, and has n of them.
func startFailing(t *testing.T, n int) (s *server, b *browser, stop func()) {
	t.Helper()
	s, b = startOrders(t, n)
	stop = s.failAll(t, "billing", "orders")
	s.awaitDeadLetters(t, "billing", n)
	return s, b, stop
}

func TestPressConfirmsOnlyThePlanBeforeIt(t *testing.T) {
	t.Parallel()
	s, b, stop := startFailing(t, 5)
	b.open("/dead-letters/billing")
	b.dialog(".head [data-open=resend]", "")
	b.plans("to resend: 5")
	b.do(enter("dialog[open] [name=rate]", "0"))
	s.order(t, 12, "x")
	s.awaitDeadLetters(t, "billing", 17)

	// The button stays down until the change of the field has replaced the plan, however slow the server is.
	point := run(b, chromedp.Evaluate[[]float64](fmt.Sprintf(aim, "dialog[open] [type=submit]", "")))
	b.do(chromedp.MouseEvent(chromedp.MousePressed, point[0], point[1], chromedp.ButtonLeft, chromedp.ClickCount(1)))
	b.plans("to resend: 17")
	b.do(chromedp.MouseEvent(chromedp.MouseReleased, point[0], point[1], chromedp.ButtonLeft, chromedp.ClickCount(1)))
	b.find("dialog[open] [data-next]", "Nothing was changed yet")

	b.do(enter("dialog[open] [name=rate]", "0"))
	s.order(t, 3, "x")
	s.awaitDeadLetters(t, "billing", 20)
	b.do(chromedp.KeyEvent(kb.Enter))
	b.plans("to resend: 20")
	b.until(`!document.querySelector("dialog[open] form[aria-busy]")`)
	b.find("dialog[open] [data-next]", "Nothing was changed yet")
	var letters struct{ Jobs []struct{} }
	if s.must(t, "GET", "/dead-letters/billing", nil, &letters); len(letters.Jobs) > 0 {
		t.Fatal("a job has started with a plan that nobody has read")
	}
	stop()
	b.save()
	b.find(".job", "20 of 20 sent")
}

func TestSelectionStaysOnItsMessagesAfterBack(t *testing.T) {
	t.Parallel()
	s, b, stop := startFailing(t, 4)
	const ticked = `[...document.querySelectorAll("#list tbody input:checked")].map(box => box.value).join()`
	b.open("/dead-letters/billing")
	b.do(click("#list tbody tr:nth-child(1) input"), click("#list tbody tr:nth-child(2) input"))
	before := run(b, chromedp.Evaluate[string](ticked))
	b.follow("#list td a", "")
	s.order(t, 3, "x")
	s.awaitDeadLetters(t, "billing", 7)
	stop()
	b.until(`(history.back(), true)`)
	b.find(".selection", "2 selected")
	b.until(fmt.Sprintf("%s === %q", ticked, before))
	b.leave(func() { b.until(`(location.reload(), true)`) }) // The browser may have kept the whole page.
	b.until(`document.querySelectorAll("#list tbody tr").length === 7`)
	b.until(fmt.Sprintf("%s === %q", ticked, before))
	b.dialog(".selection button", "")
	b.plans("to resend: 2")
	b.save()
	b.find(".job", "2 of 2 sent")
	b.open("/dead-letters/billing?state=resent")
	b.until(fmt.Sprintf(`[...document.querySelectorAll("#list tbody input")].map(box => box.value).join() === %q`, before))
}

func TestDialogsSayWhatHasHappened(t *testing.T) {
	t.Parallel()
	s, b := startOrders(t, 0)
	b.open("/topics/orders")
	b.dialog("[data-open=send]", "")
	b.set("body", "x")
	b.set("delaySeconds", "soon")
	b.press("dialog[open] [type=submit]", "")
	b.find("dialog[open] .error", "Deliver after, seconds: ")
	b.set("delaySeconds", "")
	b.until(`(send => window.fetch = (...request) => send(...request).then(() => { throw new TypeError("lost"); }))(window.fetch) && true`)
	b.press("dialog[open] [type=submit]", "")
	b.find("dialog[open] .error", "may have been done")
	s.hasOrders(t, 1, 1)

	s.must(t, "POST", "/topics", object{"name": "test%orders", "queues": 1}, nil)
	b.until(`!!(document.cookie = "namespace=test; path=/")`)
	b.open("/quotas")
	b.dialog("[data-open=create]", "")
	b.set("kind", "topic")
	b.set("name", "orders")
	b.set("messages", "10")
	b.save()
	b.find("td", "test%orders")
	b.dialog("td [data-open]", "")
	b.press("dialog[open] [type=submit]", "")
	b.find("#toast", "Nothing was changed.")

	b.show(360, 740, "light")
	b.until(`document.querySelector(".find input").offsetWidth >= 48 && document.documentElement.scrollWidth <= 360`)
}
