// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
)

// callPaymentService stands for the application's code that hangs.
func callPaymentService(ctx context.Context) { <-ctx.Done() }

// TestHungHandler follows an incident from the overview to its end. The handlers of a concurrent and of an ordered group
// hang at the same message.
func TestHungHandler(t *testing.T) {
	s := startServer(t, nil, "--set", "consumerGroupCheckInterval=500", "--set", "stuckConsumerTimeout=2000")
	fatal := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fatal(s.call("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil))
	producer, err := client.NewProducer(client.NameServers(s.nameServer))
	fatal(err)
	defer func() { _ = producer.Close() }()
	for n := range 100 {
		m := &client.Message{Topic: "orders", Tag: "paid", Keys: []string{fmt.Sprint("order-", n)}, Body: fmt.Appendf(nil, `{"order":%d,"total":49.90}`, n)}
		_, err := producer.Send(t.Context(), m)
		fatal(err)
	}
	// consume starts a member, and returns the function that ends its process.
	consume := func(group string, options ...client.ConsumerOption) (stop func()) {
		process, kill := context.WithCancel(t.Context())
		c, err := client.NewConsumer(group, append(options, client.NameServers(s.nameServer), client.StartAt(client.Beginning()),
			client.CommitInterval(100*time.Millisecond), client.Subscribe("orders", client.Filter{}, func(_ context.Context, m *client.Received) error {
				if m.Offset == 57 {
					callPaymentService(process)
				}
				return nil
			}))...)
		fatal(err)
		fatal(c.Start(t.Context()))
		stop = func() {
			kill()
			_ = c.Close()
		}
		t.Cleanup(stop)
		return stop
	}
	consume("billing")

	b := openBrowser(t, s)
	b.login()
	b.find(".problems", "Key: order-57")
	b.until(`document.querySelectorAll('.problems a[href$="/groups/billing"]').length === 1`)
	b.screenshot("hung-overview", false)
	b.follow(".problems a", "order-57")
	b.find("#blocked td", `"order":57`)
	b.find("#blocked .notice", "delivered again")
	b.find(".handler pre", "callPaymentService")
	b.accessible()
	b.screenshot("hung-concurrent", true)
	b.press("#blocked button", "Make dead letter")
	b.find("#ask", "broker-a:0@57")
	b.screenshot("hung-confirm", false)
	b.follow("#ask button", "Make dead letter")
	b.find(".notice", "broker-a:0@57 of topic orders was made a dead letter")
	b.find("#queues td", "100 / 100")
	b.open("/dead-letters")
	b.find("#list th", "Resent")
	b.find("#list td", "billing")

	stop := consume("ledger", client.Orderly(time.Second))
	b.until(`(document.cookie = "lang=zh; path=/") !== ""`)
	b.open("/groups/ledger")
	b.find("#blocked .notice", "需要重启成员")
	b.screenshot("hung-ordered-zh", false)
	b.show(390, 844, "light")
	b.screenshot("hung-phone-zh", false)
	b.show(1360, 900, "light")
	b.until(`(document.cookie = "lang=en; path=/") !== ""`)
	b.open("/groups/ledger")
	b.press("#blocked button", "Skip")
	b.follow("#ask button", "Skip")
	b.find(".problems", "Skipping does not help: the member needs a restart")
	b.until(`!document.querySelector("#blocked")`)
	b.screenshot("hung-after-skip", false)
	stop()
	consume("ledger", client.Orderly(time.Second))
	b.find("#queues td", "100 / 100")
	b.until(`!document.querySelector("#state").innerText.includes("restart")`)
}
