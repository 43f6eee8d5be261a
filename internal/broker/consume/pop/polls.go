// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/workers"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// polls holds the requests that wait for messages. A request that waits has no goroutine. Each subscription gets one while
// something may have arrived for it, which tries the requests in turn, see waiting.next.
type polls struct {
	try   func(*poll) outcome
	count atomic.Int64
	held  chan struct{} // has an element after count has left 0

	mu      vsync.Mutex
	byTopic map[string]map[name]*waiting // by the topic of the subscription, and by its retry topics
	// byMembers counts the waiting notifications that name their member, by group.
	byMembers map[string]int
	closed    bool
	running   sync.WaitGroup
}

// waiting holds the requests of a subscription.
type waiting struct {
	name
	lines   map[line]*list.List // of *poll; none is empty
	woken   bool                // since the goroutine began its round
	running bool
	wakeAt  time.Time // at which a timer will wake the requests, or zero; see wakeAfterLocked
	count   int       // of the requests in lines

	// See share.go.
	expected map[*workers.Worker]expectation
	checking bool // a timer will remove the members that have not come
	yielding bool // a request has left messages to other members
}

// line identifies the requests of a subscription that the same message can end.
type line struct {
	interest // includes the filter, because a queue can wait at a message that only another filter matches
	notify   bool
	paused   bool  // the requests of paused members must not stand before those of others
	apart    *poll // a request that waits for memory or credit has a line of its own, so that it delays no other
}

// poll is a request that may wait.
type poll struct {
	*request
	pause    time.Duration                    // if not 0, the rate of the group or a cut-over has held messages back in the last attempt
	deadline int64                            // ms
	done     func(*protocol.PopResult, error) // of a pop
	notified func(found bool, err error)      // of a notification
	starts   bool                             // see protocol.NotificationHeader.Start

	// heldUntil is when a notification may report the messages of a queue that waits for other consumers, in ms, or
	// 0.
	heldUntil int64

	claimAt time.Time // see claimPause

	// Guarded by polls.mu.
	in      *waiting
	element *list.Element // nil unless the request waits
	timer   *time.Timer
	trying  bool // the goroutine of the subscription decides whether the request is answered
	over    bool // its time has ended meanwhile

	apart     bool // the last attempt has lacked memory or credit
	prolonged bool // it waits only for memory or for the answer about credit, not for messages
}

func (p *poll) line() line {
	l := line{interest: p.interest(), notify: p.notified != nil, paused: p.paused}
	if p.apart {
		l.apart = p
	}
	return l
}

// end answers a request that has found nothing.
func (p *poll) end(err error) {
	missing := p.memory.Missing()
	p.memory.Release()
	switch {
	case p.notified != nil:
		p.notified(false, err)
	case err != nil:
		p.done(nil, err)
	default:
		r := &protocol.PopResult{InvisibleTime: p.invisible, Throttled: p.pause > 0 || missing > 0 || p.paused}
		if p.exceedsMaxBytes(missing) {
			r.NeedBytes = int32(missing)
		}
		p.done(r, nil)
	}
}

func (r *request) exceedsMaxBytes(size int) bool { return r.maxBytes > 0 && size > r.maxBytes }

// outcome is the result of an attempt to answer a request.
type outcome uint8

const (
	answered   outcome = iota
	nothing            // no message is available
	unfinished         // the attempt has not looked at all messages
	starved            // there is a message, but no memory or credit for it yet. The subscription is woken when there is
	atLimit            // there is a message, but the member holds as many as it may. Otherwise like starved
	yielded            // the messages are left to other members
)

// setsApart reports whether the outcome says nothing about the requests of other members.
func (o outcome) setsApart() bool { return o == starved || o == atLimit }

// ErrPollingFull is the outcome of a request that would have to wait, if too many do.
var ErrPollingFull = &protocol.Error{Code: protocol.PollingFull, Remark: "too many requests wait for messages: see popPollingSize and maxPopPollingSize"}

func (ps *polls) init(try func(*poll) outcome) {
	ps.try, ps.held, ps.byTopic = try, make(chan struct{}, 1), map[string]map[name]*waiting{}
	ps.byMembers = map[string]int{}
}

func (n name) storedTopics() [3]string {
	return [3]string{n.topic, protocol.RetriedV1.Topic(n.base(), n.topic), protocol.RetriedV2.Topic(n.base(), n.topic)}
}

// hold lets a request wait for a time. The request is tried again at once, because a message may have arrived since the last attempt.
func (ps *polls) hold(p *poll, wait time.Duration, cfg *Config) {
	ps.mu.Lock()
	if closed := ps.closed; closed || !ps.hasRoomLocked(p, cfg) {
		ps.mu.Unlock()
		if closed {
			p.end(nil)
		} else {
			p.end(ErrPollingFull)
		}
		return
	}
	defer ps.mu.Unlock()
	w := ps.waitingLocked(p.name)
	w.add(p)
	if p.notifiesMember() {
		ps.byMembers[p.base()]++
	}
	p.in, p.timer = w, time.AfterFunc(wait, func() { ps.cancel(p) })
	if ps.count.Add(1) == 1 {
		background.Notify(ps.held)
	}
	ps.wakeLocked(w)
}

// notifiesMember reports whether the request is a notification that names its member.
func (p *poll) notifiesMember() bool { return !p.takes && p.worker != nil }

// hasRoomLocked reports whether one more request may wait.
//
// Each member sends notifications of its own, and a group may have any number of members. So MaxPollsPerKey does not apply to them.
// Instead, a group gets half of the places that others leave, and the last quarter is kept for other requests.
func (ps *polls) hasRoomLocked(p *poll, cfg *Config) bool {
	free := cfg.MaxPolls - int(ps.count.Load())
	if p.notifiesMember() {
		return free > max(ps.byMembers[p.base()], cfg.MaxPolls/4)
	}
	w := ps.byTopic[p.topic][p.name]
	return free > 0 && (w == nil || w.lines[p.line()] == nil || w.lines[p.line()].Len() < cfg.MaxPollsPerKey)
}

// waitingLocked returns the entry of a subscription, which it adds if necessary.
func (ps *polls) waitingLocked(n name) *waiting {
	w := ps.byTopic[n.topic][n]
	if w == nil {
		w = &waiting{name: n, lines: map[line]*list.List{}, expected: map[*workers.Worker]expectation{}}
		for _, topic := range w.storedTopics() {
			if ps.byTopic[topic] == nil {
				ps.byTopic[topic] = map[name]*waiting{}
			}
			ps.byTopic[topic][n] = w
		}
	}
	return w
}

// cancel ends the wait of a request, now or after the attempt that is in progress.
func (ps *polls) cancel(p *poll) {
	ps.mu.Lock()
	p.over = true
	waits := p.element != nil && !p.trying
	if waits {
		ps.removeLocked(p)
	}
	ps.mu.Unlock()
	if waits {
		p.end(nil)
	}
}

// add appends a request to its line.
func (w *waiting) add(p *poll) {
	if w.lines[p.line()] == nil {
		w.lines[p.line()] = list.New()
	}
	p.element = w.lines[p.line()].PushBack(p)
	w.count++
}

// remove deletes a request from its line.
func (w *waiting) remove(p *poll) {
	l := w.lines[p.line()]
	l.Remove(p.element)
	w.count--
	if p.element = nil; l.Len() == 0 {
		delete(w.lines, p.line())
	}
}

func (ps *polls) removeLocked(p *poll) {
	w := p.in
	w.remove(p)
	p.timer.Stop()
	ps.count.Add(-1)
	if p.notifiesMember() {
		group := p.base()
		if ps.byMembers[group]--; ps.byMembers[group] == 0 {
			delete(ps.byMembers, group)
		}
	}
	ps.wakeYieldingLocked(w)
	ps.forgetLocked(w)
}

// forgetLocked removes a subscription if none of its requests waits, and no goroutine or timer needs it.
func (ps *polls) forgetLocked(w *waiting) {
	if len(w.lines) > 0 || w.running || w.checking {
		return
	}
	for _, topic := range w.storedTopics() {
		if delete(ps.byTopic[topic], w.name); len(ps.byTopic[topic]) == 0 {
			delete(ps.byTopic, topic)
		}
	}
}

// wake has the requests tried that wait for a topic: those of a group, or with "" of all groups.
func (ps *polls) wake(topic, group string) {
	if ps.count.Load() == 0 {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for n, w := range ps.byTopic[topic] {
		if group == "" || group == n.group {
			ps.wakeLocked(w)
		}
	}
}

func (ps *polls) wakeLocked(w *waiting) {
	if w.woken = true; !w.running && !ps.closed && len(w.lines) > 0 {
		w.running = true
		ps.running.Go(func() { ps.run(w) })
	}
}

// wakeAfterLocked has the requests of a subscription tried after a pause, unless the pause is 0.
func (ps *polls) wakeAfterLocked(w *waiting, pause time.Duration) {
	if pause == 0 {
		return
	}
	at := time.Now().Add(pause)
	if !w.wakeAt.IsZero() && !w.wakeAt.After(at) {
		return
	}
	w.wakeAt = at
	time.AfterFunc(pause, func() {
		ps.mu.Lock()
		defer ps.mu.Unlock()
		if w.wakeAt.Equal(at) {
			w.wakeAt = time.Time{}
			ps.wakeLocked(w)
		}
	})
}

// run tries the requests of a subscription until nothing new has arrived.
func (ps *polls) run(w *waiting) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for w.woken && !ps.closed {
		w.woken = false
		for key := range w.lines {
			for w.lines[key] != nil && ps.tryNextLocked(w, key) {
			}
		}
	}
	w.running = false
	ps.forgetLocked(w)
}

// tryNextLocked tries the next request of a line, with ps.mu unlocked. It reports whether the request has left the line.
func (ps *polls) tryNextLocked(w *waiting, key line) bool {
	p := w.next(key)
	p.trying = true
	ps.mu.Unlock()
	result := ps.try(p)
	ps.mu.Lock()
	p.trying = false
	w.woken = w.woken || result == unfinished
	p.over = p.over || p.prolonged && result != starved && result != unfinished
	if result != answered && !p.over {
		ps.wakeAfterLocked(w, p.pause)
		if p.apart == result.setsApart() {
			return false
		}
		w.remove(p)
		p.apart = !p.apart
		w.add(p)
		ps.wakeYieldingLocked(w)
		return true
	}
	ps.removeLocked(p)
	if result != answered {
		ps.mu.Unlock()
		p.end(nil)
		ps.mu.Lock()
	}
	return true
}

// length returns the number of pops that wait for a queue id.
func (ps *polls) length(n name, queueID int32) (count int) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if w := ps.byTopic[n.topic][n]; w != nil {
		for key, l := range w.lines {
			if key.queueID == queueID && !key.notify {
				count += l.Len()
			}
		}
	}
	return count
}

// cancelIf ends the wait of the requests for which a function, which must not block, returns true.
func (ps *polls) cancelIf(selected func(*poll) bool) {
	if ps.count.Load() == 0 {
		return
	}
	var found []*poll
	ps.mu.Lock()
	for topic, all := range ps.byTopic {
		for _, w := range all {
			if w.topic != topic {
				continue
			}
			for _, l := range w.lines {
				for e := l.Front(); e != nil; e = e.Next() {
					if p := e.Value.(*poll); selected(p) {
						found = append(found, p)
					}
				}
			}
		}
	}
	ps.mu.Unlock()
	for _, p := range found {
		ps.cancel(p)
	}
}

// close ends all waits, and blocks until no request is tried.
func (ps *polls) close() {
	ps.mu.Lock()
	ps.closed = true
	ps.mu.Unlock()
	ps.cancelIf(func(*poll) bool { return true })
	ps.running.Wait()
}
