// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RocketMQ's Java client 4.9 does not fail its pulls when the other side closes the connection. After the failure of a
// listener, it waits 30 s for their responses, although it commits offsets on a new connection within 5 s.
//
// Only a rebalance starts new pulls. So if a new connection commits offsets for a group, and does not pull:
//  1. The listener asks the client to rebalance, and answers with a list of members that lacks the client. The client
//     commits its offsets, and gives up its queues. The other members never see that list.
//  2. The listener asks again, and the brokers answer. The client takes the same queues, and pulls.

const (
	// pullTimeout is how long the client waits for the response to a pull.
	pullTimeout = 30 * time.Second
	// pullPatience is the time from a commit to step 1. A client that has noticed the failure pulls again after 1 s.
	pullPatience = 1200 * time.Millisecond
	// askInterval is the time between two requests to rebalance in step 1.
	askInterval = 100 * time.Millisecond
	// busyGap is a pause between two requests of the client that shows a running handler. An orderly consumer waits 1 s
	// for its handler, and then leaves the queue half removed. Step 2 would not revive such a queue.
	busyGap = 900 * time.Millisecond
	// settleTime ends step 1, if the client has rebalanced for so long without a busyGap and without giving up a queue.
	settleTime = 300 * time.Millisecond
	// maxRelease limits step 1.
	maxRelease = 30 * time.Second
	// retakes is how often step 2 asks, once a second. The client cannot take a queue while its group has no master.
	retakes = 8
	// An orderly consumer that gives up a queue with unhandled messages unlocks it after unlockDelay, even if it has taken
	// the queue again. That unlock may be late by unlockMargin.
	unlockDelay  = 20 * time.Second
	unlockMargin = 2 * time.Second
	// These constants limit the memory for one connection.
	maxWatchedGroups = 256
	maxGroupName     = 255
)

// withoutClient is a list of members that no client is in. An empty list would make the client skip the rebalance.
var withoutClient = javajson.Marshal(&protocol.ConsumerIDList{ConsumerIDList: []string{"reconnecting"}}, javajson.Bare)

// pullStage is the progress of one consumer group of a connection.
type pullStage int

const (
	pulling   pullStage = iota // nothing is left to do
	suspected                  // the client has committed, but has not pulled
	releasing                  // step 1
)

type pullWatch struct {
	stage     pullStage
	lastList  time.Time // when the client has last asked for the members
	calmSince time.Time // see settleTime
}

// lostPulls restarts the pulls of one connection's client.
type lostPulls struct {
	conn *remoting.Conn

	mu     sync.Mutex
	groups map[string]*pullWatch
	// asking is true while the goroutine of ask runs. One request makes the client rebalance all its groups.
	asking bool
	// firstRelease and lastRelease are the times of the first and the last list that lacked the client.
	firstRelease, lastRelease time.Time
}

func newLostPulls(conn *remoting.Conn) *lostPulls {
	return &lostPulls{conn: conn, groups: map[string]*pullWatch{}}
}

// intercept examines a request of the client, and reports whether it has handled the request.
func (l *lostPulls) intercept(x *remoting.Exchange) bool {
	req := &x.Request
	switch req.Code {
	case protocol.PullMessage, protocol.UpdateConsumerOffset:
		if x.Arrived.Sub(l.conn.Opened()) < pullTimeout {
			l.note(req)
		}
	case protocol.GetConsumerListByGroup:
		if l.hides(req.Fields.Text("consumerGroup")) {
			x.ReplyTo().Queue(&remoting.Command{EmptyFields: true, Body: withoutClient})
			return true
		}
	case protocol.UnlockBatchMQ:
		return req.IsOneway() && l.keepsLocks()
	}
	return false
}

// note records a pull or a commit.
func (l *lostPulls) note(req *remoting.Command) {
	name, pulls := req.Fields.Text("consumerGroup"), req.Code == protocol.PullMessage
	l.mu.Lock()
	defer l.mu.Unlock()
	switch w := l.groups[name]; {
	case w != nil && !pulls:
		w.calmSince = time.Now()
	case w != nil && w.stage == suspected:
		w.stage = pulling
	case w != nil, len(l.groups) >= maxWatchedGroups, len(name) > maxGroupName:
	case pulls:
		l.groups[name] = &pullWatch{stage: pulling}
	case req.IsOneway(): // tools wait for the response to a commit
		l.groups[name] = &pullWatch{stage: suspected}
		time.AfterFunc(pullPatience, func() { l.release(name) })
	}
}

// release begins step 1 for a group, unless the client has pulled meanwhile.
func (l *lostPulls) release(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.groups[name].stage != suspected {
		return
	}
	l.groups[name].stage = releasing
	if !l.asking {
		l.asking = true
		go l.ask(name)
	}
}

// ask sends requests to rebalance until both steps are over for all groups, or the connection ends.
func (l *lostPulls) ask(name string) {
	req := &remoting.Command{
		Code:   protocol.NotifyConsumerIDsChanged,
		Header: header.Of(protocol.NotifyConsumerIDsChangedHeader{ConsumerGroup: name}),
	}
	began, left := time.Now(), retakes
	for {
		_ = l.conn.Oneway(req) // it fails only if the client is gone or reads nothing
		pause := time.Second
		left--
		l.mu.Lock()
		for _, w := range l.groups {
			if w.stage != releasing {
				continue
			}
			pause, left = askInterval, retakes
			if time.Since(began) > maxRelease {
				w.stage = pulling
			}
		}
		l.asking = left > 0
		l.mu.Unlock()
		if left == 0 {
			return
		}
		select {
		case <-l.conn.Done():
			return
		case <-time.After(pause):
		}
	}
}

// hides reports whether the client must get a list of a group's members that lacks it. It also ends step 1.
func (l *lostPulls) hides(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	w, now := l.groups[name], time.Now()
	if w == nil || w.stage != releasing {
		return false
	}
	if now.Sub(w.lastList) >= busyGap {
		w.calmSince = now
	}
	w.lastList = now
	if now.Sub(w.calmSince) >= settleTime {
		w.stage = pulling
		return false
	}
	if l.firstRelease.IsZero() {
		l.firstRelease = now
	}
	l.lastRelease = now
	return true
}

// keepsLocks reports whether an unlock that arrives now may result from step 1. The listener drops such an unlock, so
// that no other member can take the queue.
func (l *lostPulls) keepsLocks() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.groups {
		if w.stage == releasing {
			return true
		}
	}
	return time.Since(l.firstRelease) >= unlockDelay && time.Since(l.lastRelease) <= unlockDelay+unlockMargin
}
