// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

// A list says what it leaves out, and a page that judges health keeps up with it.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// produce sends n messages that are like m.
func (s *server) produce(t *testing.T, n int, m client.Message) {
	t.Helper()
	p, err := client.NewProducer(client.NameServers(s.nameServer))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	for range n {
		if _, err := p.Send(t.Context(), new(m)); err != nil {
			t.Fatal(err)
		}
	}
}

// failAll starts a consumer that makes each message a dead letter, with its body as the reason. A blank is no reason.
func (s *server) failAll(t *testing.T, group, topic string) (stop func()) {
	t.Helper()
	fail := func(_ context.Context, m *client.Received) error {
		return client.DeadLetter(errors.New(strings.TrimSpace(string(m.Body))))
	}
	c, err := client.NewConsumer(group, client.NameServers(s.nameServer), client.StartAt(client.Beginning()), client.Subscribe(topic, client.Filter{}, fail))
	if err == nil {
		err = c.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	stop = func() { _ = c.Close() }
	t.Cleanup(stop)
	return stop
}

// awaitDeadLetters waits until a group has a number of dead letters.
func (s *server) awaitDeadLetters(t *testing.T, group string, want int) {
	t.Helper()
	testrun.Eventually(t, fmt.Sprint(want, " dead letters"), func() bool {
		var letters struct{ Count int }
		return s.call("GET", "/dead-letters/"+group, nil, &letters) == nil && letters.Count == want
	})
}

// leavePending begins n transactions, and ends none.
func (s *server) leavePending(t *testing.T, n int, group string, m client.Message) {
	t.Helper()
	undecided := func(context.Context, *client.Received) (bool, error) { return false, client.ErrUndecided }
	p, err := client.NewProducer(client.NameServers(s.nameServer), client.ProducerGroup(group), client.CheckTransaction(undecided))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close() })
	for range n {
		_, err := p.SendInTransaction(t.Context(), new(m), func(context.Context) error { return client.ErrUndecided })
		if err != nil && !errors.Is(err, client.ErrUndecided) {
			t.Fatal(err)
		}
	}
}

func TestListOfDeadLettersSaysWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil, "--set", "flushDiskType=ASYNC_FLUSH")
	s.must(t, "POST", "/topics", object{"name": "orders", "queues": 1}, nil)
	s.failAll(t, "billing", "orders")
	s.produce(t, 30, client.Message{Topic: "orders", Body: []byte("old cause")})
	s.awaitDeadLetters(t, "billing", 30)
	for _, word := range strings.Fields("a b c d e f g h i j k l") {
		s.produce(t, 200, client.Message{Topic: "orders", Body: []byte("new cause " + word)})
	}
	s.awaitDeadLetters(t, "billing", 2430)

	b := openBrowser(t, s)
	b.login()
	b.open("/dead-letters/billing")
	b.find(".notice", "of 2430 dead letters")
	b.screenshot("dead-letters-cut", false)
	b.open("/dead-letters/billing?reason=old+cause")
	b.until(`document.querySelectorAll(".messages tbody tr").length === 30 && !document.querySelector("#notices").innerText`)
	b.find(".head button", "Resend these 30")
	b.open("/dead-letters/billing?reason=other+cause")
	b.find(".empty", "No message matches.")
}

func TestLongListsOfWaitingMessages(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil, "--set", "flushDiskType=ASYNC_FLUSH")
	for _, topic := range []string{"payments", "reminders", "single"} {
		s.must(t, "POST", "/topics", object{"name": topic, "queues": 1}, nil)
	}
	s.leavePending(t, 522, "checkout", client.Message{Topic: "payments", Body: []byte("x")})
	s.produce(t, 500, client.Message{Topic: "reminders", Body: []byte("x"), Delivery: client.After(time.Hour)})
	s.produce(t, 1, client.Message{Topic: "single", Keys: []string{"cart-7"}, Body: []byte("x"), Delivery: client.After(2 * time.Hour)})
	b := openBrowser(t, s)
	b.login()

	b.open("/transactions")
	b.find("h1", "522")
	b.follow(".pager a", "Next")
	b.until(`document.querySelectorAll("#list tbody tr").length === 22`)
	b.open("/transactions?topic=pay")
	b.find(".empty", "Enter the whole name")

	b.open("/timers")
	b.find("h1", "501")
	b.find(".notice", "only the next 500")
	b.follow(".pager a", "Later messages")
	b.find("#list", "cart-7")
	b.open("/timers?topic=single")
	b.until(`document.querySelector("h1 .total").innerText === "1"`)
	b.press("td button", "Cancel delivery")
	b.find("#ask", "single · cart-7")
	b.follow("#ask button", "Cancel delivery")
	b.find(".empty", "No message matches.")
	b.until(`document.querySelector("[name=topic]").value === "single"`)
}

// outside is the script for the numbers, buttons and links that a user would have to scroll sideways to see.
const outside = `[...document.querySelectorAll("html, main :is(.number, .value, button, .button)")].filter(e => {
	if (e === document.documentElement) return e.scrollWidth > e.clientWidth;
	const box = e.getBoundingClientRect(), card = e.closest(".card")?.getBoundingClientRect();
	return e.checkVisibility() && box.right > Math.min(document.documentElement.clientWidth, card?.right ?? Infinity) + 1;
}).slice(0, 3).map(e => e.outerHTML.slice(0, 100)).join("\n")`

func TestLongNamesPushNothingOffTheScreen(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	long := func(name string) string { return name + strings.Repeat("_and_a_long_name", 3) }
	topic, group, idle, user := long("topic"), long("group"), long("idle"), long("user")
	keys := []string{"7c9e6679-7425-40de-944b-e07fc1f90ae7", "16fd27068baf433b82eb8c7fada847da16fd27068baf433b"}
	s.must(t, "POST", "/topics", object{"name": topic, "queues": 1}, nil)
	s.must(t, "POST", "/users", object{"name": user, "password": "correct horse", "role": "operator"}, nil)
	s.must(t, "PUT", "/quotas", object{"kind": "topic", "name": topic, "messages": 100000, "bytes": 1 << 30}, nil)
	m := client.Message{Topic: topic, Keys: keys, Body: []byte(long("reason"))}
	s.produce(t, 3, m)
	s.failAll(t, group, topic)
	s.awaitDeadLetters(t, group, 3)
	s.must(t, "POST", "/groups", object{"name": idle}, nil)
	s.must(t, "PUT", "/groups/"+idle+"/offsets", object{"topic": topic, "to": "beginning", "confirm": "yes"}, nil)
	s.leavePending(t, 1, long("producers"), m)
	m.Delivery = client.After(time.Hour)
	s.produce(t, 1, m)

	b := openBrowser(t, s)
	b.login()
	b.find("#lists", idle)
	pages := map[string]string{
		"overview": "/", "status": "/status", "topics": "/topics", "topic": "/topics/" + topic, "groups": "/groups", "group": "/groups/" + group,
		"reset": "/groups/" + idle + "/offsets?to=end&topic=" + topic, "producers": "/producers", "messages": "/messages?topic=" + topic,
		"message": "/messages/" + topic + "/broker-a:0@0", "scan": "/messages/search?topic=" + topic, "deadletters": "/dead-letters",
		"deadletter": "/dead-letters/" + group, "timers": "/timers", "transactions": "/transactions", "quotas": "/quotas", "users": "/users",
	}
	for _, screen := range []struct {
		width int64
		lang  string
	}{{360, "en"}, {360, "zh"}, {1280, "en"}} {
		b.until(`(document.cookie = "lang=` + screen.lang + `; path=/") !== ""`)
		b.show(screen.width, 800, "light")
		for name, path := range pages {
			b.open(path)
			b.until(`document.readyState === "complete" && !document.querySelector("#scan progress:not([hidden])")`)
			if faults := run(b, chromedp.Evaluate[string](outside)); faults != "" {
				t.Errorf("%s, %v:\n%s", name, screen, faults)
			}
			b.screenshot(fmt.Sprint("long-", name, "-", screen.width, screen.lang), true)
		}
	}
}

// A search that has lost a broker on its way is not complete, and no list says that nothing matches.
func TestBrokerFailsDuringASearch(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	second := s.startBroker(t, "--set", "brokerName=second")
	b := openBrowser(t, s)
	b.login()
	b.find("td", "second")
	s.must(t, "POST", "/topics", object{"name": "orders", "queues": 1}, nil)
	s.produce(t, 140, client.Message{Topic: "orders", Body: []byte("x")})
	b.open("/status")
	b.find(".healthy", "Everything works.")
	b.open("/messages/search?topic=orders")
	b.find("#scan h2", "has not reached the end")

	if err := second.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	b.until(`(document.querySelector("#scan button[data-state=stopped]:not([hidden])")?.click(),
		document.querySelector("#scan h2").innerText.includes("could not be searched"))`)
	b.open("/transactions")
	b.find(".empty", "at the brokers that respond")
}

func TestHealthPagesUpdateThemselves(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	second := s.startBroker(t, "--set", "brokerName=second")
	b, broker := openBrowser(t, s), openBrowser(t, s)
	b.login()
	broker.login()
	broker.follow("td a", "second")
	broker.find("#broker-state", "master")
	b.until(`remember("namespace", "team") || true`) // The faults of the cluster stay visible.
	b.open("/status")
	b.find(".healthy", "Everything works.")

	if err := second.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	b.find("#findings", "second")
	b.accessible()
	b.show(360, 800, "light")
	b.screenshot("findings-phone", true)
	broker.find("#tiles", "This broker does not respond.")
	broker.until(`!document.querySelector("#broker-state").innerText.includes("master")`)
}
