// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// shownByKey is the number of messages of a page of a search for a key. See also ShownMessages.
const shownByKey = 200

// keyHit is a message with the key of a search, without its body, which may need much memory.
type keyHit struct {
	MessageRow
	hasText bool // the body contains the text of the search
	cancels bool // it is the record that cancels a timed message
	waiting bool // see admin.Stored.IsWaiting
}

// findKey sets the messages with a key or id.
func findKey(ctx context.Context, c *api.Call, in *MessagesQuery, list *MessageList) error {
	m, err := messageadmin.ByOffsetID(ctx, c.Admin, c.Target, in.Key)
	if err == nil && namespace.Holds(c.Namespace, &m.Record) && (in.Topic == "" || in.Topic == string(m.Topic) || in.Topic == m.Origin()) {
		if in.selection().Matches(m) {
			list.Messages = append(list.Messages, RowOf(m))
		} else {
			list.OtherText = !(&MessagesQuery{Text: in.Text}).selection().Matches(m)
		}
	}
	// One more than a page shows whether there is another page.
	query := messageadmin.KeyQuery{Topic: in.Topic, Key: in.Key, Since: in.Since, Max: shownByKey + 1}
	if !in.Until.IsZero() {
		query.Until = in.Until.Add(-time.Millisecond)
	}
	hits, err := keyHits(ctx, c, list, query)
	if err != nil {
		return err
	}
	if len(hits) > shownByKey {
		list.Older = hits[shownByKey-1].Stored
		query.Since, query.Until, query.Max = list.Older, list.Older, math.MaxInt32
		rest, err := keyHits(ctx, c, list, query)
		if err != nil {
			return err
		}
		hits = append(slices.DeleteFunc(hits, func(h keyHit) bool { return h.Stored.Before(list.Older) }), rest...)
	}
	paths, ids := map[string]bool{}, map[string]bool{}
	for _, row := range list.Messages {
		paths[row.Path()], ids[row.ID] = true, true
	}
	for _, h := range hits {
		ids[h.ID] = ids[h.ID] || !h.waiting
	}
	for _, h := range hits { // of a message that waits only the newest copy, and none if the message is in the list as delivered
		list.OtherText = list.OtherText || (!h.hasText && !h.cancels)
		if h.hasText && !h.cancels && !paths[h.Path()] && !(h.waiting && ids[h.ID]) {
			paths[h.Path()], ids[h.ID] = true, true
			list.Messages = append(list.Messages, h.MessageRow)
		}
	}
	setDelivery(ctx, c, list.Messages)
	if len(hits)+len(list.Messages) == 0 && !list.OtherText {
		explainAbsence(ctx, c, list)
	}
	return nil
}

// keyHits returns the messages of a query, the newest first, and sets the numbers of topics in the list.
func keyHits(ctx context.Context, c *api.Call, list *MessageList, query messageadmin.KeyQuery) (hits []keyHit, err error) {
	var mu sync.Mutex // guards hits and gap
	gap := ""
	sel := messageadmin.Selection{Text: list.Query.Text, Decode: FromGBK}
	query.Each = func(m *messageadmin.Stored) {
		if !namespace.Holds(c.Namespace, &m.Record) {
			return
		}
		h := keyHit{RowOf(m), sel.Matches(m), m.Property(message.PropTimerDelUniqueKey) != "", m.IsWaiting()}
		mu.Lock()
		defer mu.Unlock()
		hits = append(hits, h)
	}
	query.Gap = func(b admin.Broker) {
		mu.Lock()
		defer mu.Unlock()
		gap = b.Name
	}
	switch {
	case query.Topic != "":
		// This also finds the ids that clients create: brokers index them like keys.
		_, err = messageadmin.ByKey(ctx, c.Admin, c.Target, query)
		list.Searched, list.Of = 1, 1
	case len(list.Messages) == 0: // a message that was found by its offset id is the only one
		var all *messageadmin.KeySearch
		if c.Namespace == "" { // the results in other namespaces would count against the limit
			all, err = messageadmin.SearchKey(ctx, c.Admin, c.Target, query)
		}
		if c.Namespace != "" || errors.Is(err, messageadmin.ErrNoSearch) {
			all, err = SearchTopics(ctx, c, query, searchTime)
		}
		if all != nil {
			list.Searched, list.Of = all.Searched, all.Topics
		}
	}
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	_, err = messageadmin.WaitingByKey(ctx, c.Admin, c.Target, query)
	if err = c.Partial(err); err != nil && len(hits)+len(list.Messages) == 0 {
		return nil, err
	}
	if text := c.Say("Messages may be missing: broker %s returns only a limited number of those that were stored in one second. Enter the topic without a key to see all.", gap); gap != "" && !slices.Contains(c.Warnings, text) {
		c.Warnings = append(c.Warnings, text)
	}
	slices.SortStableFunc(hits, func(a, b keyHit) int { return b.Stored.Compare(a.Stored) })
	return hits, nil
}
