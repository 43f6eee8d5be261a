// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestManyClientsShareWatches(t *testing.T) {
	t.Parallel()
	var all watches
	join := func(r receiving, group string, client, topic int) *watch {
		r.from.id, r.pop.ConsumerGroup, r.pop.Topic = strconv.Itoa(client), group, strconv.Itoa(topic)
		w, err := all.join(&r, nil)
		if err != nil {
			t.Fatalf("client %d, topic %d: %v", client, topic, err)
		}
		return w
	}
	const clients, topics = 2500, 50
	for i := range clients * topics {
		join(receiving{}, "large", i/topics, i%topics)
	}
	if n, want := len(all.byKey), maxOwnWatches/2+topics; n != want {
		t.Errorf("there are %d watches, want %d", n, want)
	}
	for name, w := range map[string]*watch{
		"an early client":           join(receiving{}, "large", 0, 0),
		"a client of another group": join(receiving{}, "small", 0, 0),
		"a paused client":           join(receiving{alone: true}, "large", clients, 0),
		"a client of lite topics":   join(receiving{lite: true}, "large", clients, 1),
		"a client with a limit":     join(receiving{prefetch: true}, "large", clients, 2),
	} {
		if w.member == "" {
			t.Errorf("%s shares a watch", name)
		}
	}
	all.forgetUnused(time.Now().Add(2 * watchUnused))
	if len(all.byKey)+all.size+all.own.total+len(all.own.byGroup) != 0 {
		t.Errorf("%d watches remain, which count as %d and %d", len(all.byKey), all.size, all.own.total)
	}
}

func TestLongFiltersCountAsManyWatches(t *testing.T) {
	t.Parallel()
	var all watches
	r := &receiving{alone: true, pop: protocol.PopHeader{Exp: strings.Repeat("x", 99<<10)}}
	for i := range maxWatches/100 + 1 {
		r.from.id = strconv.Itoa(i)
		if _, err := all.join(r, nil); (err != nil) != (i == maxWatches/100) {
			t.Fatalf("watch %d: %v", i, err)
		}
	}
}

func TestLookoutLooksUpATopicOnlyIfANotificationMayBeMissing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &lookout{covered: map[string]time.Time{}, subscriptions: []*protocol.SubscriptionData{{Topic: "T"}, {Topic: "U"}, {Topic: "V"}}}
		expect := func(after time.Duration, want ...string) {
			t.Helper()
			time.Sleep(after)
			var got []string
			for _, d := range l.cover("U") {
				got = append(got, d.Topic)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("the lookout looks up %v, want %v", got, want)
			}
		}
		expect(0, "V", "T")
		expect(time.Second)
		l.end(watchedTopic{"T", "master"})
		expect(0, "T")
		l.uncover("V")
		expect(lookPause, "V")
		expect(lookAgain, "V", "T")
	})
}
