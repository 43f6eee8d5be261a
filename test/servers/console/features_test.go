// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

// The screens for offsets and dead letters, with other kinds of groups, topics and users.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/console/ops/deadletterops"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// resetAsShown previews a reset of the group billing, confirms that plan, and returns the preview.
func (r *rig) resetAsShown(to string) (preview groupops.ResetPage) {
	r.t.Helper()
	r.must("GET", "/groups/billing/offsets?topic=orders&to="+to, nil, &preview)
	r.must("PUT", "/groups/billing/offsets", map[string]any{"topic": "orders", "to": to, "confirm": preview.Plan.Token}, nil)
	return preview
}

func TestSkipAndResetInACompactedTopic(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1, "compacted": true}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	r.resetAsShown("beginning")
	for i := range 3 {
		r.must("POST", "/topics/orders/messages", map[string]any{"body": "x", "keys": fmt.Sprint("key-", i)}, nil)
	}
	r.must("POST", "/groups/billing/skip", map[string]any{"topic": "orders", "place": "broker-a:0@0", "confirm": "yes"}, nil)
	r.wantUnread(2)
	if p := r.resetAsShown("end"); p.Skipped != 2 {
		t.Errorf("a reset to the end shows %d skipped messages, want 2", p.Skipped)
	}
	if p := r.resetAsShown("beginning"); p.Again != 3 {
		t.Errorf("a reset to the beginning shows %d repeats, want 3", p.Again)
	}
	r.wantUnread(3)
}

func TestResetOfABaseGroupNamesItsLane(t *testing.T) {
	t.Parallel()
	r := startWithTopic(t, options{})
	handled := r.count()
	r.sendOrders("a", "b")
	r.awaitHandled(handled, 2)
	r.must("POST", "/groups", map[string]any{"name": "canary", "laneOf": "billing", "laneFilter": "env = 'canary'"}, nil)
	if p := r.resetAsShown("beginning"); p.Again != 2 || len(p.OtherSides) != 1 || p.OtherSides[0] != "canary" {
		t.Errorf("the preview has %d repeats and the lanes %v", p.Again, p.OtherSides)
	}
	r.awaitHandled(handled, 4)
}

func TestConfinedUserHandlesDeadLettersOfSeveralBrokers(t *testing.T) {
	t.Parallel()
	const count = 10
	r, _ := startConfinedWith(t, options{brokers: 2})
	asEve := func(method, path string, in, out any) (int, string) {
		return r.callAs("eve", confinedPassword, method, path, in, out)
	}
	for _, prefix := range []string{"test%", "prod%"} {
		r.must("POST", "/topics", map[string]any{"name": prefix + "orders", "queues": 1}, nil)
		for i := range count {
			if _, err := r.console.Producer.Send(t.Context(), &client.Message{Topic: prefix + "orders", Body: fmt.Append(nil, prefix, i)}); err != nil {
				t.Fatal(err)
			}
		}
		fail := func(context.Context, *client.Received) error { return client.DeadLetter(errors.New("no stock")) }
		c, err := client.NewConsumer(prefix+"billing", client.NameServers(r.cluster.NameServerText()), client.StartAt(client.Beginning()),
			client.Subscribe(prefix+"orders", client.Filter{}, fail))
		if err == nil {
			err = c.Start(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
		testrun.Eventually(t, "all orders of "+prefix+" are dead letters", func() bool {
			var page deadletterops.DeadLetterPage
			status, _ := r.call("GET", "/dead-letters/"+prefix+"25billing", nil, &page)
			return status == http.StatusOK && page.Count == count
		})
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	_, file := asEve("GET", "/dead-letters/billing/export", nil, nil)
	if strings.Count(file, "\n") != count || strings.Contains(file, "prod") || !strings.Contains(file, "broker-a:") || !strings.Contains(file, "broker-b:") {
		t.Errorf("the export of the dead letters: %s", file)
	}
	if _, file := asEve("GET", "/messages/download?topic=orders", nil, nil); strings.Count(file, `"body":"test%`) != count {
		t.Errorf("the export of the topic: %s", file)
	}
	if sent := r.runJob("/dead-letters/billing/resend?namespace=test", map[string]any{}); sent != count {
		t.Errorf("%d were resent, want %d", sent, count)
	}
	var own, other deadletterops.DeadLetterPage
	asEve("GET", "/dead-letters/billing", nil, &own)
	if r.must("GET", "/dead-letters/prod%25billing", nil, &other); own.Resent != count || other.Resent != 0 {
		t.Errorf("%d and %d count as resent, want %d and 0", own.Resent, other.Resent, count)
	}
}
