// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// Rules: during faults, a search ends, and returns no place twice. Once the cluster is quiet, a search has no gaps, and
// finds each acknowledged message.
var _ = register(feature{
	name: "search", share: 0.2,
	start: func(w *world, _ *rand.Rand) {
		t := w.createTopic(topic{name: searchedTopic})
		w.produceTo(t, 2*pace, w.plain(t))
		w.pull(w.createGroup("of-searched", t), succeed)
		w.client(func(ctx context.Context) {
			for sleep.For(ctx, 5*time.Second) {
				_, _ = w.search(ctx) // faults may cause gaps
			}
		})
	},
	check: func(w *world) {
		w.eventually("a search finds all messages", func() error {
			bodies, err := w.search(w.ctx)
			w.model.each(func(m *message) {
				stored := m.topic.name == searchedTopic && m.owed() && !m.removed && !w.model.expiredLocked(m)
				if err == nil && stored && !bodies[string(m.body())] {
					err = fmt.Errorf("message %d is missing", m.id)
				}
			})
			return err
		})
	},
})

const searchedTopic = "searched"

// search returns the bodies of all messages of searchedTopic. A gap is an error.
func (w *world) search(ctx context.Context) (map[string]bool, error) {
	s, err := messagesearch.New(messagesearch.Query{Topic: searchedTopic, Patience: 10 * time.Second})
	w.must(err)
	bodies := map[string]bool{}
	places := map[topicadmin.Place]bool{}
	err = s.Run(ctx, w.admin(), everywhere, func(m *messageadmin.Stored) error {
		places[m.Place()] = true
		body, err := m.Content()
		bodies[string(body)] = true
		return err
	})
	report := s.Report()
	if report.Matches != int64(len(places)) {
		w.must(fmt.Errorf("a search returns %d messages from %d places", report.Matches, len(places)))
	}
	if err == nil && len(report.Gaps) > 0 {
		err = fmt.Errorf("the search has gaps: %+v", report.Gaps)
	}
	return bodies, err
}
