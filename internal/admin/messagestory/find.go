// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagestory

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxCopies is the number of copies of one message that are read from each topic of a broker. The topic of delayed
// messages has the retries of all groups.
const maxCopies = 5000

// answer is the response of one broker.
type answer struct {
	protocol.CopyList
	broker string
	older  bool // is true if the broker does not know the request, and was searched topic by topic
}

// finding holds the copies that the brokers have found.
type finding struct {
	copies  []*Copy // are in the order of time
	answers []*answer
}

// search returns the newest copies that a query selects, without their readers.
func (t *Teller) search(ctx context.Context, q Query) (*finding, error) {
	h := &protocol.FindCopiesHeader{Key: cmp.Or(q.ID, q.Key), Origin: q.Topic, End: math.MaxInt64, Max: int32(t.max() + 1), Expiry: true}
	if !q.Since.IsZero() {
		h.Begin = q.Since.UnixMilli()
	}
	if !q.Until.IsZero() {
		h.End = q.Until.UnixMilli()
	}
	found, err := t.ask(ctx, h)
	// The index does not tell ids from keys. If no message has the id, the user probably means the key.
	if slices.ContainsFunc(found.copies, func(c *Copy) bool { return c.ID == q.ID }) {
		found.copies = slices.DeleteFunc(found.copies, func(c *Copy) bool { return c.ID != q.ID })
	}
	for _, a := range found.answers {
		a.More = false // Only the number of messages matters here, and each has many copies.
	}
	return found, err
}

// copiesOf returns all copies of the message that a known copy belongs to, including that one.
func (t *Teller) copiesOf(ctx context.Context, known *Copy, readers bool) (*finding, error) {
	h := &protocol.FindCopiesHeader{Key: known.ID, Origin: known.Origin, End: math.MaxInt64, Max: maxCopies, Readers: readers}
	isKnown := func(c *Copy) bool { return c.Broker == known.Broker && c.PhysicalOffset == known.PhysicalOffset }
	found, err := t.ask(ctx, h)
	if keys := strings.Fields(known.Keys); len(keys) > 0 && err == nil && !slices.ContainsFunc(found.copies, isKnown) {
		h.Key = keys[0] // A message without a unique id is indexed only by its keys.
		found, err = t.ask(ctx, h)
	}
	found.copies = slices.DeleteFunc(found.copies, func(c *Copy) bool { return c.ID != known.ID })
	if !slices.ContainsFunc(found.copies, isKnown) {
		found.copies = append(found.copies, &Copy{MessageCopy: known.MessageCopy, Broker: known.Broker, unindexed: true, summarized: true})
		slices.SortFunc(found.copies, compareCopies)
	}
	return found, err
}

// ask sends a request to all broker groups, and returns what the user may see of their answers.
func (t *Teller) ask(ctx context.Context, h *protocol.FindCopiesHeader) (*finding, error) {
	h.Within = t.Namespace
	target := t.Target
	target.All = true
	brokers, err := t.Conn.Readable(ctx, target)
	if err != nil {
		return &finding{}, err
	}
	answers, err := admin.Each("ask for the copies of "+h.Key, brokers, func(b admin.Broker) (*answer, error) {
		req := &remoting.Command{Code: protocol.FindCopies, Header: header.Of(h)}
		list, err := admin.Fetch[protocol.CopyList](ctx, t.Conn, b.Addr, req, "the copies of the message")
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return t.askOlder(ctx, b, h)
		}
		if err != nil {
			return nil, err
		}
		return &answer{CopyList: *list, broker: b.Name}, nil
	})
	found := &finding{answers: slices.DeleteFunc(answers, func(a *answer) bool { return a == nil })}
	for _, a := range found.answers {
		for _, c := range a.Copies {
			if t.selects(&c, h.Origin) {
				c.Hide(t.maySee)
				found.copies = append(found.copies, &Copy{MessageCopy: c, Broker: a.broker, summarized: a.older})
			}
		}
	}
	slices.SortFunc(found.copies, compareCopies)
	return found, err
}

// notes returns why copies may be missing.
func (f *finding) notes() (notes []*protocol.Phrase) {
	for _, a := range f.answers {
		switch {
		case a.NoIndex:
			notes = append(notes, say("Broker %s does not index messages (messageIndexEnable), so it finds neither keys nor retries.", a.broker))
		case a.Cut || a.More:
			notes = append(notes, say("Broker %s could not search everything, so messages or steps may be missing.", a.broker))
		}
	}
	return notes
}

// explain returns what was searched in vain, and whether the message may have expired.
func (f *finding) explain(q Query) []*protocol.Phrase {
	if len(f.answers) == 0 {
		return nil
	}
	var brokers, silent []string
	var expiry protocol.Expiry
	topics := int32(0)
	for _, a := range f.answers {
		brokers = append(brokers, a.broker)
		topics = max(topics, a.Topics)
		if a.Expiry == nil {
			silent = append(silent, a.broker)
		} else {
			expiry.Add(*a.Expiry)
		}
	}
	where := strings.Join(brokers, ", ")
	searched := say("Searched at %s: all topics that you may read, with their waiting messages, retries and dead letters.", where)
	switch {
	case topics == 0 && len(silent) == 0 && q.Topic != "":
		return []*protocol.Phrase{say("Topic %s does not exist at %s, or you may not read it.", q.Topic, where)}
	case topics == 0 && len(silent) == 0:
		return []*protocol.Phrase{say("There is no topic at %s that you may read.", where)}
	case q.Topic != "":
		searched = say("Searched at %s: topic %s, with its waiting messages, retries and dead letters.", where, q.Topic)
	}
	texts := []*protocol.Phrase{searched}
	if !q.Since.IsZero() {
		texts = append(texts, say("Messages stored before %s were left out.", q.Since))
	}
	if !q.Until.IsZero() {
		texts = append(texts, say("Messages stored after %s were left out.", q.Until))
	}
	if len(silent) > 0 {
		return append(texts, say("It is unknown whether messages have expired at %s.", strings.Join(silent, ", ")))
	}
	return append(texts, expiryText(expiry, q))
}

func expiryText(e protocol.Expiry, q Query) *protocol.Phrase {
	oldest, complete := time.UnixMilli(e.Oldest), time.UnixMilli(e.CompleteFrom)
	switch {
	case e.CompleteFrom == 0:
		return say("No message there has expired yet.")
	case !q.Since.Before(complete):
		return say("Messages of that age have not expired.")
	case e.Oldest == 0:
		return say("All messages there have expired or were purged.")
	case !q.Until.IsZero() && q.Until.Before(oldest):
		return say("Messages of that age have expired or were purged. The oldest one that is left was stored at %s.", oldest)
	case e.Oldest == e.CompleteFrom:
		return say("Messages stored before %s have expired or were purged.", oldest)
	}
	return say("The oldest message there was stored at %s. Some that were stored before %s have expired or were removed.", oldest, complete)
}
