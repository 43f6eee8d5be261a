// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/replay"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// releases is an application whose groups read the topic "released" through a faulty release.
type releases struct {
	*world
	producer *client.Producer

	mu      sync.Mutex
	handled map[string]map[string]int // has the number of successes by group and body
	began   bool                      // is true once the faulty release runs
}

var replayedGroups = []string{"pulling", "popping"}

// handle counts a message. The message "retried" fails until the faulty release begins, so only a retry of it succeeds.
func (r *releases) handle(group string, m *client.Received) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if string(m.Body) == "retried" && !r.began && group != "other" {
		return errors.New("not yet")
	}
	r.handled[group][string(m.Body)]++
	return nil
}

// consume starts a member of each group. The result stops them.
func (r *releases) consume() (stop func()) {
	ctx, cancel := context.WithCancel(r.ctx)
	var members sync.WaitGroup
	for _, group := range []string{"pulling", "other"} {
		handle := func(_ context.Context, m *client.Received) error { return r.handle(group, m) }
		c, err := client.NewConsumer(group, r.clientOptions(), client.StartAt(client.Beginning()),
			client.Subscribe("released", client.Tags("wanted"), handle))
		r.must(err)
		members.Go(func() {
			_ = c.Run(ctx) // It ends with ctx.
			_ = c.Close()
		})
	}
	c, err := client.NewSimpleConsumer("popping", "released", r.clientOptions(), client.StartAt(client.Beginning()))
	r.must(err)
	members.Go(func() {
		defer func() { _ = c.Close() }()
		for sleep.For(ctx, time.Second) {
			batch, _ := c.Receive(ctx, 32, 10*time.Second)
			for _, m := range batch {
				if m.Tag == "wanted" && r.handle("popping", m) != nil {
					continue
				}
				_ = c.Ack(ctx, m) // After a failure, the message comes again.
			}
		}
	})
	return func() {
		cancel()
		members.Wait()
	}
}

func (r *releases) send(bodies ...string) {
	for _, body := range bodies {
		for _, tag := range []string{"wanted", "unwanted"} {
			m := &client.Message{Topic: "released", Tag: tag, Body: []byte(body)}
			if tag == "unwanted" {
				m.Body = []byte(tag)
			}
			r.eventually("send "+body, func() error { return errOf(r.producer.Send(r.ctx, m)) })
		}
	}
}

// await waits until the replayed groups have handled some messages.
func (r *releases) await(bodies ...string) {
	missing := func() (names []string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		for _, group := range replayedGroups {
			for _, body := range bodies {
				if r.handled[group][body] == 0 {
					names = append(names, group+" "+body)
				}
			}
		}
		return names
	}
	for end := time.Now().Add(5 * time.Minute); len(missing()) > 0; r.sleep(100 * time.Millisecond) {
		if passed(end) {
			r.must(fmt.Errorf("these messages do not arrive: %q", missing()))
		}
	}
}

func (r *releases) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handled = map[string]map[string]int{"pulling": {}, "popping": {}, "other": {}}
}

// failOver kills the master, and waits until the cluster has recovered.
func (r *releases) failOver() {
	masters, err := r.admin().Masters(r.ctx, everywhere)
	r.must(err)
	s := r.servers()[0]
	if clustered(r.shape) {
		s = r.serverIn("master")
	}
	s.kill()
	if clustered(r.shape) {
		r.successorOf(masters[0])
	}
	s.start()
	r.awaitHealth()
}

// replay sends a group a time again. It loses the master after its plan, and once more after two copies.
func (r *releases) replay(job *replay.Replay) {
	attempt, sent := 0, 0
	r.do("replay "+job.Group, func() error {
		plan, err := change.Make(r.ctx, r.admin(), everywhere, job, change.Answer{}) // No answer is needed, because nothing is missing.
		if err != nil {
			return err
		}
		if attempt++; attempt == 1 {
			r.failOver()
		}
		if _, err := plan.Apply(r.ctx); err != nil {
			return err
		}
		_, err = job.Send(r.ctx, r.admin(), nil, func(m messageadmin.Resent) error {
			if sent++; sent == 2 {
				r.failOver()
				return errors.New("interrupted")
			}
			return m.Err
		})
		return err
	})
}

// The master is killed in each phase, each time before it can sample what the groups have just consumed.
func TestReplayMissesNothingAcrossFailovers(t *testing.T) {
	for _, shape := range []string{"single", "one-group"} {
		t.Run(shape, func(t *testing.T) { scenario(t, shape, replayFaultyRelease) })
	}
}

func TestReplaySaysThatABrokerGroupIsDown(t *testing.T) {
	scenario(t, "one-replica", func(w *world) {
		w.createGroup("billing", w.createTopic(topic{name: "released", queues: 2}))
		job := &replay.Replay{Group: "billing", From: time.Now(), Until: time.Now()}
		s := w.serverIn("master")
		s.kill()
		w.sleep(3 * time.Minute)
		plan, err := change.Make(w.ctx, w.admin(), everywhere, job, change.Answer{})
		w.must(err)
		if err := plan.Check(); err == nil || !strings.Contains(err.Error(), "none of their brokers runs") {
			w.failf("the check of the plan returns %v", err)
		}
		s.start()
		w.awaitHealth()
	})
}

func replayFaultyRelease(w *world) {
	const pause = 40 * time.Second // is more than the history's inaccuracy
	released := w.createTopic(topic{name: "released", queues: 2})
	for _, group := range append([]string{"other"}, replayedGroups...) {
		w.createGroup(group, released)
	}
	p, err := client.NewProducer(w.clientOptions())
	w.must(err)
	defer func() { _ = p.Close() }()
	r := &releases{world: w, producer: p}
	r.forget()
	defer r.consume()()
	phase := func(bodies ...string) {
		r.send(bodies...)
		r.await(bodies...)
	}

	r.send("retried")
	phase("before-1", "before-2")
	w.sleep(8 * time.Second) // The history has the groups' start, and the members commit.
	r.failOver()
	w.sleep(pause)

	from := time.Now()
	r.mu.Lock()
	r.began = true
	r.mu.Unlock()
	phase("faulty-1", "faulty-2", "faulty-3")
	r.failOver()
	r.await("retried")
	phase("faulty-4", "faulty-5")
	until := time.Now()
	r.failOver()
	w.sleep(pause)

	phase("after-1", "after-2")
	w.sleep(pause)
	r.forget()
	for _, group := range replayedGroups {
		r.replay(&replay.Replay{Group: group, From: from, Until: until, Rate: 5})
	}
	phase("new")
	r.await("retried", "faulty-1", "faulty-2", "faulty-3", "faulty-4", "faulty-5")
	w.sleep(pause)
	r.checkOnlyFaulty()

	// A reset to the position of that time brings back the later messages too.
	r.forget()
	for _, group := range replayedGroups {
		w.do("reset "+group, func() error {
			move := &change.Move{Group: group, Topic: "released", To: &groupadmin.Position{AsOf: from}}
			plan, err := change.Make(w.ctx, w.admin(), everywhere, move, change.Answer{})
			if err != nil {
				return err
			}
			return errOf(plan.Apply(w.ctx))
		})
	}
	r.await("faulty-1", "faulty-2", "faulty-3", "faulty-4", "faulty-5", "after-1", "after-2", "new")
}

func (r *releases) checkOnlyFaulty() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for group, handled := range r.handled {
		for body := range handled {
			replayed := group != "other" && (body == "retried" || strings.HasPrefix(body, "faulty"))
			if !replayed && body != "new" && (body != "unwanted" || group != "popping") { // That group has no filter.
				r.failf("group %s has got %s again", group, body)
			}
		}
	}
}
