// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagestory

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Teller tells stories to one user.
type Teller struct {
	Conn   *admin.Conn
	Target admin.Target
	// Namespace limits the stories to the topics and groups of a namespace. It may be empty.
	Namespace string
	// MayRead and MaySee report whether the user may read a topic, and see a consumer group. They are needed only if
	// Conn has more rights than the user.
	MayRead func(topic string) bool
	MaySee  func(group string) bool
	// TraceTopic is the topic in which clients report their events. If it is empty, they are not read.
	TraceTopic string
	// Max limits the messages that Find returns, and the trace messages that are read from each broker. 0 means
	// messageadmin.DefaultKeyMax.
	Max int
}

// Query selects messages by an id of either kind, or else by a key.
type Query struct {
	ID, Key string // ID counts as a key if no message has that id
	Topic   string // is the topic that they were sent to; "" means any
	// Since and Until limit when a copy or a traced event was stored. Zero means no limit.
	Since, Until time.Time
}

// Result holds the stories of some messages, the oldest message first.
type Result struct {
	Stories []*Story
	// Notes says what may be missing. If there is no story, it says what was searched, and which messages have expired.
	Notes []*protocol.Phrase
	// TracesCut is true if a broker has more trace messages than Teller.Max. The oldest events are missing then.
	TracesCut bool
	// TraceFaults lists the trace messages that could not be decoded.
	TraceFaults []error
}

// Story is what has happened to one message.
type Story struct {
	ID, Topic, Tag, Keys string
	// Steps is in the order of time. It ends with the steps that describe the present.
	Steps []Step
	// Traced is true if some steps are events that clients have reported.
	Traced bool

	copies []*Copy // are in the order of time
	// byGroup has the retries and dead letters of each group, in the order of time.
	byGroup map[string][]*Copy
	// returned has the copies that stem from a message that a lane has handed back.
	returned []*Copy
	// consumed has the groups for which a client has reported success.
	consumed map[string]bool
}

// Copy is a stored record of a message.
type Copy struct {
	protocol.MessageCopy
	Broker string

	// unindexed is true if the search has missed this copy. Then other copies may be missing, too.
	unindexed bool
	// summarized is true if the readers come from an older broker, which reports the status of the newest copy.
	summarized bool
	// errs has the reasons why the status of some groups is unknown.
	errs map[string]error
	// unlisted is true for a timed message if its broker does not list the pending ones, or not for this user.
	unlisted bool
	// wait is set for the copies that were examined by Teller.examineWait.
	wait Wait
}

func copyOf(m *messageadmin.Stored) *Copy {
	return &Copy{MessageCopy: protocol.CopyOf(&m.Record), Broker: m.Broker}
}

// Place returns the position of the copy in its topic.
func (c *Copy) Place() topicadmin.Place {
	return topicadmin.Place{Broker: c.Broker, QueueID: c.QueueID, Offset: c.Offset}
}

// Is reports whether c describes a stored message.
func (c *Copy) Is(m *messageadmin.Stored) bool {
	return c.Broker == m.Broker && c.PhysicalOffset == m.PhysicalOffset
}

func compareCopies(a, b *Copy) int {
	return cmp.Or(cmp.Compare(a.Stored, b.Stored), cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.PhysicalOffset, b.PhysicalOffset))
}

// parallelStories is the number of stories that are read at the same time.
const parallelStories = 4

// Find returns the stories of the messages that a query selects. If some requests have failed, it returns an error
// together with the stories that the others tell.
func (t *Teller) Find(ctx context.Context, q Query) (*Result, error) {
	if q.ID != "" {
		found, err := messageadmin.ByID(ctx, t.Conn, t.Target, messageadmin.KeyQuery{Key: q.ID})
		if err != nil && !admin.IsCode(err, protocol.NoPermission) { // The search below reports a refused login.
			return &Result{}, err
		}
		if len(found) > 0 && t.selects(&copyOf(found[0]).MessageCopy, q.Topic) {
			return t.Of(ctx, found[0])
		}
	}
	found, searchErr := t.search(ctx, q)
	result := &Result{Notes: found.notes()}
	if len(found.copies) > 0 && q.ID != "" && found.copies[0].ID != q.ID {
		q.ID, q.Key = "", q.ID
	}
	firsts := t.newestMessages(found.copies, result)
	result.Stories = make([]*Story, len(firsts))
	notes := make([][]*protocol.Phrase, len(firsts))
	errs := make([]error, len(firsts))
	parallel.Each(parallelStories, firsts, func(i int, c *Copy) {
		result.Stories[i], notes[i], errs[i] = t.tell(ctx, c)
	})
	for _, note := range slices.Concat(notes...) {
		if !slices.ContainsFunc(result.Notes, func(other *protocol.Phrase) bool { return other.String() == note.String() }) {
			result.Notes = append(result.Notes, note)
		}
	}
	traceErr := t.addTraces(ctx, result, q, true)
	result.finish()
	if len(result.Stories) == 0 {
		result.Notes = append(found.explain(q), result.Notes...)
	}
	return result, cmp.Or(searchErr, cmp.Or(errs...), traceErr)
}

// Of returns a result with one story, that of a stored message. The message may be any copy. After an error, the story
// is incomplete.
func (t *Teller) Of(ctx context.Context, m *messageadmin.Stored) (*Result, error) {
	s, notes, err := t.tell(ctx, copyOf(m))
	result := &Result{Stories: []*Story{s}, Notes: notes}
	err = errors.Join(err, t.addTraces(ctx, result, Query{ID: s.ID}, false))
	result.finish()
	return result, err
}

// Explain returns what a search for a query covers, and which messages have expired. It is for a search without result.
func (t *Teller) Explain(ctx context.Context, q Query) ([]*protocol.Phrase, error) {
	found, err := t.search(ctx, q)
	if len(found.copies) > 0 {
		return nil, err
	}
	return append(found.explain(q), found.notes()...), err
}

// newestMessages returns the first copy of each message. If there are too many messages, it notes that in the result.
func (t *Teller) newestMessages(copies []*Copy, result *Result) (firsts []*Copy) {
	seen := map[[2]string]bool{}
	for _, c := range copies {
		if key := [2]string{c.ID, c.Origin}; !seen[key] {
			seen[key] = true
			firsts = append(firsts, c)
		}
	}
	if len(firsts) > t.max() {
		result.Notes = append(result.Notes, say("Only the newest messages with this key are shown. The limit is %d.", t.max()))
		return firsts[len(firsts)-t.max():]
	}
	return firsts
}

// maxStories is the highest value of Teller.Max that has an effect on the number of stories.
const maxStories = 10_000

func (t *Teller) max() int { return min(cmp.Or(t.Max, messageadmin.DefaultKeyMax), maxStories) }

// selects reports whether the user may see a copy, and its message was sent to a topic. The topic "" stands for any.
func (t *Teller) selects(c *protocol.MessageCopy, topic string) bool {
	readable := namespace.Contains(t.Namespace, c.Origin) && (t.MayRead == nil || t.MayRead(c.Origin))
	return readable && c.Origin == cmp.Or(topic, c.Origin) && (c.Group == "" || t.maySee(c.Group))
}

func (t *Teller) maySee(group string) bool {
	return namespace.Contains(t.Namespace, group) && (t.MaySee == nil || t.MaySee(group))
}

// tell returns the story of the message that a copy belongs to, without traced events.
func (t *Teller) tell(ctx context.Context, known *Copy) (*Story, []*protocol.Phrase, error) {
	found, err := t.copiesOf(ctx, known, true)
	if w := lastWaiting(found.copies); w != nil && t.examineWait(ctx, w, found.copies) {
		// The message may have been delivered after the first search.
		found, err = t.copiesOf(ctx, known, true)
		if again := lastWaiting(found.copies); again != nil {
			again.unlisted = w.unlisted
			again.unindexed = again.unindexed || err != nil
			again.wait = outcomeOf(again, found.copies)
		}
	}
	s := &Story{ID: known.ID, Topic: known.Origin, copies: found.copies, byGroup: map[string][]*Copy{}}
	for _, c := range s.copies {
		if !c.Cancels {
			s.Tag = cmp.Or(s.Tag, c.Tag)
			s.Keys = cmp.Or(s.Keys, c.Keys)
		}
		if c.Group != "" {
			s.byGroup[c.Group] = append(s.byGroup[c.Group], c)
		}
		if c.ReturnedBy != "" {
			s.returned = append(s.returned, c)
		}
	}
	err = cmp.Or(err, t.addMissingReaders(ctx, s))
	s.addStoredSteps()
	s.addReaderSteps()
	return s, found.notes(), err
}

// finish sorts the steps of all stories.
func (r *Result) finish() {
	for _, s := range r.Stories {
		slices.SortStableFunc(s.Steps, compareSteps)
	}
}
