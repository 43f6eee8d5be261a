// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/access/quota/quotaroute"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// startWithTopicQuota runs a broker at which a topic may get a number of messages per second. It connects the quotas
// with the broker as package node does.
func startWithTopicQuota(t *testing.T, topic string, messages int64, change ...func(*broker.Config)) *running {
	t.Helper()
	limiter := quota.NewLimiter(metadata.InMemory(), slog.New(slog.DiscardHandler))
	limit := quota.Change{Kind: quota.Topic, Name: topic, Messages: &messages}
	if _, err := limiter.Change(t.Context(), &limit); err != nil {
		t.Fatal(err)
	}
	return startWith(t, testConfig(t, change...), func(d *broker.Deps) {
		d.Quotas = limiter
		d.Gate.Decorate = func(g router.Gate, r router.Route) router.Route { return quotaroute.Limit(limiter, g, r) }
	})
}

func (a answer) exceedsQuota() {
	a.t.Helper()
	if !strings.Contains(a.Remark, protocol.QuotaRemark) {
		a.t.Errorf("got %s %q, want a refusal by a quota", protocol.ResponseName(a.Code), a.Remark)
	}
}

func TestDeclinedMessageCountsOnceAgainstItsQuota(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startWithTopicQuota(t, quota.Default, 2)
		topic := r.windowed("key", "")
		r.sendPatiently(topic, "loads the window", props("KEYS=first"))
		time.Sleep(2 * time.Second)

		// The duplicate would have to wait for its original, like any message for a window that is being loaded.
		results := r.sendMerged(topic, part(0, "m", "KEYS=k"), part(0, "m", "KEYS=k"))
		if results[0].Code != protocol.Success || results[1].Code != multisend.Declined {
			t.Fatalf("results: %+v", results)
		}
		r.send(topic, "m", props("KEYS=k"))
		r.trySend(topic, "one too many", props("KEYS=last")).exceedsQuota()
	})
}
