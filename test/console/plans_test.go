// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

// What a user confirms is what happens, also with traffic and with a second user between the plan and its confirmation.

import (
	"fmt"
	"testing"

	"github.com/goddard-mq/goddard/client"
)

// startOrders returns a server with the topic orders, which has n messages that the group billing has not read.
func startOrders(t *testing.T, n int) (*server, *browser) {
	t.Helper()
	s := startServer(t, nil)
	s.must(t, "POST", "/topics", object{"name": "orders", "queues": 1}, nil)
	s.must(t, "POST", "/groups", object{"name": "billing"}, nil)
	s.must(t, "PUT", "/groups/billing/offsets", object{"topic": "orders", "to": "beginning"}, nil)
	s.order(t, n, "x")
	b := openBrowser(t, s)
	b.login()
	return s, b
}

func (s *server) order(t *testing.T, n int, body string) {
	t.Helper()
	s.produce(t, n, client.Message{Topic: "orders", Body: []byte(body)})
}

// hasOrders checks the number of messages that the topic orders stores, and that the group billing has not read.
func (s *server) hasOrders(t *testing.T, stored, unread int) {
	t.Helper()
	var topic struct {
		Messages       int
		ConsumerGroups []struct{ UnreadMessages int }
	}
	s.must(t, "GET", "/topics/orders", nil, &topic)
	if topic.Messages != stored || len(topic.ConsumerGroups) != 1 || topic.ConsumerGroups[0].UnreadMessages != unread {
		t.Fatalf("the topic is %+v, want %d stored and %d unread", topic, stored, unread)
	}
}

// plans waits until the plan of the open dialog has a text.
func (b *browser) plans(text string) {
	b.t.Helper()
	b.find("dialog[open] .plan", text)
}

func (b *browser) typeName(name string) {
	b.t.Helper()
	b.do(enter("dialog[open] [data-confirm]", name))
}

func TestDeletionAsksAgainIfItWouldLoseMore(t *testing.T) {
	t.Parallel()
	s, b := startOrders(t, 1)
	b.open("/topics/orders")
	s.order(t, 4, "x") // after the page was loaded
	b.dialog("[data-open=delete]", "")
	b.plans("billing loses 5 unread messages")
	b.typeName("order")
	b.until(`document.querySelector("dialog[open] [data-confirm]").validationMessage.includes("Type orders to confirm")`)
	b.typeName("s")
	s.order(t, 35, "x")
	b.press("dialog[open] [type=submit]", "")
	b.plans("billing loses 40 unread messages")
	b.find("dialog[open] [data-next]", "Nothing was changed")
	b.until(`document.querySelector("dialog[open] [data-confirm]").value === ""`)
	s.hasOrders(t, 40, 40)
	b.accessible()
	b.screenshot("plan-delete", false)
	b.show(360, 740, "dark")
	b.screenshot("plan-delete-phone", false)

	b.plans("still sending")
	s.order(t, 1, "x") // The plan has said so, and the user is not asked a third time.
	b.typeName("orders")
	b.save()
	b.find("#toast", "Topic orders was deleted")
}

func TestDeletionOfAGroupFollowsItsChoicesAndASecondUser(t *testing.T) {
	t.Parallel()
	s, b := startOrders(t, 45)
	b.open("/groups/billing")
	b.dialog("[data-open=delete]", "")
	b.plans("loses 45 unread messages")
	b.do(click("dialog[open] [name=offsets]"))
	b.plans("continues with 45 unread messages")
	b.cancel()

	s.must(t, "PUT", "/groups/billing/offsets", object{"topic": "orders", "to": "end", "confirm": "yes"}, nil)
	b.dialog("[data-open=delete]", "")
	b.typeName("billing")
	b.until(field("offsets") + `.checked && !document.querySelector("dialog[open] .lost")`)
	s.must(t, "PUT", "/groups/billing/offsets", object{"topic": "orders", "to": "beginning"}, nil)
	b.press("dialog[open] [type=submit]", "")
	b.plans("loses 45 unread messages")
	s.hasOrders(t, 45, 45)
}

func TestResetSkipsOnlyWhatItHasShown(t *testing.T) {
	t.Parallel()
	s, b := startOrders(t, 5)
	b.open("/groups/billing")
	b.dialog("[data-open=reset]", "")
	b.press("dialog label", "after the newest message")
	b.save()
	b.find(".plan", "skips 5 unread messages")
	b.screenshot("plan-reset", false)
	s.order(t, 20, "x")
	b.do(enter("[data-confirm]", "billing"))
	b.follow("main button", "Reset offsets")
	b.find(".notice", "skipped 5 messages")
	s.hasOrders(t, 25, 20)

	s.must(t, "DELETE", "/groups/billing?confirm=yes", nil, nil)
	s.must(t, "POST", "/groups", object{"name": "billing"}, nil)
	b.open("/groups/billing")
	b.until(`!document.querySelector("#state").innerText.includes("skipped")`)
}

func TestPurgeRemovesOnlyWhatItHasShown(t *testing.T) {
	t.Parallel()
	s, b := startOrders(t, 15)
	b.open("/topics/orders")
	preview := func() {
		b.dialog("[data-open=purge]", "")
		b.until(`!document.querySelector("dialog[open] .plan li")`)
		b.do(click("dialog[open] [name=all]"))
		b.press("dialog[open] [type=submit]", "")
	}
	preview()
	b.plans("15 unread messages")
	b.typeName("orders")
	b.cancel()
	s.order(t, 100, "x")
	preview()
	b.plans("115 unread messages")
	s.order(t, 7, "x")
	s.hasOrders(t, 122, 122)
	b.typeName("orders")
	b.save()
	b.find("#toast", "Messages removed: 115.")
	s.hasOrders(t, 7, 7)
	b.open("/groups/billing")
	b.find("#marks", "Topic orders was purged.")
}

func TestResendTakesOnlyWhatItHasShown(t *testing.T) {
	t.Parallel()
	s, b := startOrders(t, 0)
	stop := s.failAll(t, "billing", "orders")
	s.order(t, 5, "timeout")
	s.order(t, 12, "timeout after the card was charged")
	s.order(t, 1, " ")
	s.awaitDeadLetters(t, "billing", 18)
	rows := func(n int) { b.until(fmt.Sprint(`document.querySelectorAll("#list tbody tr").length === `, n)) }
	b.open("/dead-letters/billing")
	b.follow(".reasons a", "did not report a reason")
	rows(1)
	b.follow(`.reasons a[href$="=timeout#list"]`, "")
	rows(5)
	b.find(".reasons [aria-current]", "timeout")
	b.dialog(".head [data-open=resend]", "")
	b.plans("5")
	s.order(t, 2, "timeout")
	s.awaitDeadLetters(t, "billing", 20)
	stop()
	b.save()
	b.find(".job", "5 of 5 sent")

	b.open("/dead-letters/billing?pattern=timeout")
	b.until(`document.querySelectorAll("#list td .badge").length === 5 || !!location.reload()`)
	b.press("[data-all]", "")
	b.dialog(".selection button", "")
	b.find("dialog[open] .plan .effects", "2")
	b.find("dialog[open] .plan .stays", "5")
	b.screenshot("plan-resend", false)
	b.do(click("dialog[open] [name=state]"))
	b.find("dialog[open] .plan .effects", "7")
	b.cancel()
	b.follow("#list tr:has(.badge) a", "")
	b.dialog("[data-open=resend]", "")
	b.find("dialog[open] .notice", "was resent at")
	b.do(click("dialog[open] [name=again]"))
	b.save()
	b.find("#toast", "was sent to group billing again")
}

func TestDoubleClickConfirmsNoPlan(t *testing.T) {
	t.Parallel()
	s, b := startOrders(t, 0)
	s.must(t, "POST", "/topics", object{"name": "ledger", "queues": 1, "type": "FIFO"}, nil)
	b.open("/topics/ledger")
	b.dialog("[data-open=settings]", "")
	b.set("queues", "2")
	b.press("dialog[open] [type=submit]", "")
	b.plans("keeps its order")
	b.until(`!document.querySelector("dialog[open] [type=submit]").dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true, detail: 2 }))`)
	b.save()
	b.until(`document.querySelectorAll("#queues tbody tr").length === 2`)
}

func TestGivingUpTheOrderNeedsTheName(t *testing.T) {
	t.Parallel()
	s, b := startOrders(t, 0)
	s.must(t, "POST", "/topics", object{"name": "ledger", "queues": 2, "type": "FIFO"}, nil)
	s.must(t, "PUT", "/groups/billing/offsets", object{"topic": "ledger", "to": "beginning"}, nil)
	s.produce(t, 1, client.Message{Topic: "ledger", ShardingKey: "4711", Body: []byte("x")})
	b.open("/topics/ledger")
	b.dialog("[data-open=settings]", "")
	propose := func(queues, plan, state string) {
		t.Helper()
		b.set("queues", queues)
		b.until(field("queues") + `.dispatchEvent(new Event("input", { bubbles: true }))`)
		b.press("dialog[open] [type=submit]", "")
		b.plans(plan)
		b.until(`document.querySelector("dialog[open] [data-confirm]").matches("` + state + `")`)
	}
	propose("3", "out of order", ":invalid")
	propose("4", "keeps its order", ":disabled")
	propose("3", "out of order", ":invalid")
	b.typeName("ledger")
	b.save()
	b.until(`document.querySelectorAll("#queues tbody tr").length === 3`)
}
