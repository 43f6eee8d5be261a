// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The operator creates, changes and deletes consumer lanes, and stops their members. Rules: each message is handled, and
// by one group only. An orderly family handles the messages of a key in order.
var _ = register(feature{name: "lanes", share: 0.2, anywhere: true, start: startLanes, operation: changeLanes})

var ruleLaneRepeat = newFeatureRule("not acknowledged by its side", "develop/canary.md",
	"A message that the lane has processed but not yet acknowledged also goes to the base group")

const laneFallback = 5 * time.Second

// laneFamily is a consumer group with one lane. For the model, the base and the lane together are the group.
type laneFamily struct {
	*group
	lane   string
	reader bool // the base is a client.Reader, which sends no heartbeats and reads no retries
	exists bool // the operator has created the lane

	wanted  atomic.Bool // the member of the lane shall run
	running atomic.Bool // the member of the lane has not stopped yet

	handledAt map[*message][]laneHandling // guarded by the lock of the model
}

// laneHandling is one success of a handler.
type laneHandling struct {
	byLane bool
	at     time.Time
	acked  bool // a consumer that pops has got the response to its ack
}

func startLanes(w *world, _ *rand.Rand) {
	for _, name := range []string{"pulled", "popped", "read", "orderly-pulled", "orderly-popped"} {
		ordered := strings.HasPrefix(name, "orderly")
		attributes := map[string]string{}
		if w.has("tiered") {
			maps.Copy(attributes, tieredAttributes)
		}
		if ordered { // Only a declared topic keeps its keys while a broker group has no master.
			attributes["message.type"] = "FIFO"
		}
		t := w.createTopic(topic{name: "canary-" + name, queues: 2, attributes: attributes})
		w.produceTo(t, pace, func(ctx context.Context, p *client.Producer, rng *rand.Rand) error {
			key, slot := "", rng.IntN(6)
			if ordered {
				key = fmt.Sprint("key", slot)
			}
			m := w.model.newMessage(t, key, 0)
			out := m.forSDK()
			out.Properties = map[string]string{"slot": strconv.Itoa(slot)}
			return w.sendAs(ctx, p, m, out)
		})
		g := w.createGroup("base-"+name, t, func(c *protocol.SubscriptionGroupConfig) { c.ConsumeMessageOrderly = ordered })
		g.pulls = !strings.HasSuffix(name, "popped")
		f := &laneFamily{group: g, lane: "lane-" + name, handledAt: map[*message][]laneHandling{}}
		f.reader = name == "read"
		w.families = append(w.families, f)
		if w.upgradedTo(dataformat.Full) && !ordered { // so that the first operation already meets lanes
			w.defineLane(f, protocol.AttrLanePercent, "30")
		}
		w.client(func(ctx context.Context) { w.consumeAs(ctx, f, g.name, func() bool { return true }) })
		w.client(func(ctx context.Context) {
			w.followRollBack(ctx, f)
			for sleep.For(ctx, pace) {
				f.running.Store(true)
				w.consumeAs(ctx, f, f.lane, f.wanted.Load)
				f.running.Store(false)
			}
		})
	}
}

// upgradedTo reports whether the cluster may use a data format.
func (w *world) upgradedTo(format int) (upgraded bool) {
	w.model.locked(func() {
		finished, err := strconv.Atoi(w.model.facts[finishedFormat].want)
		upgraded = !w.has("upgrade") || (err == nil && finished >= format)
	})
	return upgraded
}

// followRollBack lets the member of a lane run if the lane exists in the earlier state to which a disaster has returned
// the cluster.
func (w *world) followRollBack(ctx context.Context, f *laneFamily) {
	for w.model.rollBacks.Load() > 0 && sleep.For(ctx, pace) {
		configs, err := groupadmin.Group(ctx, w.admin(), everywhere, f.lane)
		if err == nil || errors.Is(err, groupadmin.ErrNoGroup) {
			f.wanted.Store(configs.LaneOf() != "")
			return
		}
	}
}

// consumeAs runs a member of one group while wanted reports true.
func (w *world) consumeAs(ctx context.Context, f *laneFamily, groupName string, wanted func() bool) {
	for ctx.Err() == nil && wanted() {
		switch {
		case f.reader && groupName == f.name:
			w.readBase(ctx, f)
		case f.pulls:
			w.pullAs(ctx, f, groupName, wanted)
		default:
			w.popAs(ctx, f, groupName, wanted)
		}
		sleep.For(ctx, pace)
	}
}

// startOf returns where a member asks to start. A lane must get its messages although its member asks for the end.
func (f *laneFamily) startOf(groupName string) client.Start {
	if groupName == f.lane {
		return client.Latest()
	}
	return client.Beginning()
}

func (w *world) pullAs(ctx context.Context, f *laneFamily, groupName string, wanted func() bool) {
	handle := func(_ context.Context, r *client.Received) error {
		if w.handleAs(f, groupName, r) == nil {
			return errors.New("the simulated handler has failed")
		}
		return nil
	}
	options := []client.ConsumerOption{
		w.clientOptions(), client.StartAt(f.startOf(groupName)), client.Subscribe(f.topic.name, client.Tags("*"), handle),
	}
	if f.ordered {
		options = append(options, client.Orderly(0))
	}
	c, err := client.NewConsumer(groupName, options...)
	w.must(err)
	defer func() { _ = c.Close() }()
	if c.Start(ctx) != nil {
		return // it cannot start during some faults
	}
	for wanted() && sleep.For(ctx, pace) {
	}
}

// readBase reads as the base of a family until the first error.
func (w *world) readBase(ctx context.Context, f *laneFamily) {
	r, err := client.NewReader(f.topic.name,
		w.clientOptions(), client.ReadGroup(f.name), client.StartAt(client.Committed()))
	w.must(err)
	defer func() { _ = r.Close() }()
	for ctx.Err() == nil {
		waiting, cancel := context.WithTimeout(ctx, 5*time.Second)
		batch, err := r.Poll(waiting)
		cancel()
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return
		}
		for _, received := range batch {
			w.handleAs(f, f.name, received)
		}
		_ = r.Commit(ctx) // the next commit includes this one
	}
}

func (w *world) popAs(ctx context.Context, f *laneFamily, groupName string, wanted func() bool) {
	options := []client.SimpleConsumerOption{w.clientOptions(), client.StartAt(f.startOf(groupName))}
	if f.ordered {
		options = append(options, client.FIFO())
	}
	c, err := client.NewSimpleConsumer(groupName, f.topic.name, options...)
	w.must(err)
	defer func() { _ = c.Close() }()
	for wanted() && sleep.For(ctx, pace/2) {
		waiting, cancel := context.WithTimeout(ctx, 5*time.Second)
		batch, _ := c.Receive(waiting, 32, invisibleTime)
		cancel()
		for _, r := range batch {
			m := w.handleAs(f, groupName, r)
			if m != nil && c.Ack(ctx, r) == nil {
				w.model.locked(func() { f.handledAt[m][len(f.handledAt[m])-1].acked = true })
			} else if f.ordered {
				break
			}
		}
	}
}

// handleAs passes a message to the model, and returns it unless the handler fails.
func (w *world) handleAs(f *laneFamily, groupName string, r *client.Received) *message {
	o := w.model
	if r.Properties()["RETURNED_BY_LANE"] != "" { // the copy belongs to the group, like a retry
		o.locked(func() { f.receivedLocked(o.findLocked(r.Body)...) })
	}
	m := o.seen(f.group, f.topic, r.Body)
	if m == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	now := laneHandling{byLane: groupName == f.lane, at: time.Now()}
	f.receivedLocked(m)
	earlier := f.handledAt[m]
	if len(earlier) > 0 && !o.allowsLocked(o.laneRepeatLocked(f, m, earlier, now), m) {
		o.failf("group %s got %s again (attempt %d, from %s), and no rule allows that. It was handled: %+v",
			groupName, m, r.Attempt, r.Queue, earlier)
	}
	// A small disk is cleaned by force, and retry topics are not tiered.
	canRetry := (now.byLane || !f.reader) && !w.has("small-disk")
	if canRetry && !failSome(7)(m, r.Attempt) {
		return nil
	}
	f.handledAt[m] = append(earlier, now)
	f.handled[m] = now.at
	if len(earlier) == 0 && f.ordered && m.owed() {
		o.checkOrderLocked(f.group, m, r.Queue.String())
	}
	return m
}

func (f *laneFamily) receivedLocked(messages ...*message) {
	for _, m := range messages {
		if f.receipts[m] == nil {
			f.receipts[m] = &receipt{first: time.Now()}
		}
		f.receipts[m].last = time.Now()
	}
}

// laneRepeatLocked returns the rule by which a group may get a message that was handled before, or nil.
func (o *model) laneRepeatLocked(f *laneFamily, m *message, earlier []laneHandling, now laneHandling) *rule {
	copies, why := o.copiesLocked(m)
	if len(earlier) < copies {
		return why
	}
	resets := f.resets.count(m.sent, now.at)
	if len(earlier) < copies*(1+resets) {
		return ruleReset
	}
	last := earlier[len(earlier)-1]
	from, to := last.at.Add(-aftermath), last.at.Add(commitTime)
	switch {
	case copies == 1 && resets == 0 && (last.acked || (now.byLane && !last.byLane)): // a lane gets nothing back
		return o.lossLocked(earlier[0].at, to)
	case !o.faults.overlap(from, to) && !o.elections.overlap(from, to) && !m.topic.changes.overlap(from, to):
		return o.lossLocked(earlier[0].at, to)
	case last.byLane != now.byLane:
		return ruleLaneRepeat
	}
	return ruleNoCommit
}

// changeLanes makes one change in each family.
func changeLanes(w *world, rng *rand.Rand) {
	if !w.upgradedTo(dataformat.Full) {
		return
	}
	var changes []func()
	for _, f := range w.families {
		choice, size := rng.IntN(4), 1+rng.IntN(5)
		changes = append(changes, func() {
			switch {
			case !f.exists || choice == 0:
				w.defineLane(f, protocol.AttrLaneFilter, fmt.Sprint("slot < ", size))
			case choice == 1:
				w.defineLane(f, protocol.AttrLanePercent, strconv.Itoa(15*size))
			case choice == 2:
				w.stopLaneMember(f)
				w.sleep(time.Duration(size) * laneFallback / 2)
				f.wanted.Store(true)
			default:
				w.deleteLane(f, time.Duration(size)*time.Second/2)
			}
		})
	}
	together(changes...)
}

// defineLane creates a lane or changes its rule, and lets its member run.
func (w *world) defineLane(f *laneFamily, key, value string) {
	if f.ordered && !f.exists {
		w.awaitBase(f)
	}
	w.do(fmt.Sprintf("give %s the rule %s=%s", f.lane, key, value), func() error {
		masters, err := w.admin().Masters(w.ctx, everywhere)
		if err != nil {
			return err
		}
		configs, err := groupadmin.Group(w.ctx, w.admin(), everywhere, f.lane)
		if err != nil && !errors.Is(err, groupadmin.ErrNoGroup) {
			return err
		}
		updates := groupadmin.GroupConfigs{}
		for _, b := range masters {
			updates[b.Name] = f.ruleChange(configs[b.Name], key, value)
		}
		first := updates[masters[0].Name]
		for _, update := range updates {
			if !maps.Equal(update.Attributes, first.Attributes) {
				// An earlier try has changed only some brokers. Each broker gets its own change, as with 'group update'.
				return errOf(groupadmin.UpdateGroup(w.ctx, w.admin(), everywhere, updates))
			}
		}
		return errOf(groupadmin.SetGroup(w.ctx, w.admin(), everywhere, first))
	})
	f.exists = true
	f.wanted.Store(true)
}

// ruleChange returns the change that gives the lane a rule at one broker. old is nil if that broker lacks the lane.
func (f *laneFamily) ruleChange(old *protocol.SubscriptionGroupConfig, key, value string) *protocol.SubscriptionGroupConfig {
	c := protocol.NewSubscriptionGroupConfig(f.lane)
	c.RetryMaxTimes = 1000
	c.ConsumeMessageOrderly = f.ordered
	c.Attributes = map[string]string{"+lane.of": f.name, "+lane.fallback": laneFallback.String(), "+" + key: value}
	for _, other := range []string{protocol.AttrLaneFilter, protocol.AttrLanePercent} {
		if old != nil && other != key && old.Attributes[other] != "" {
			c.Attributes["-"+other] = ""
		}
	}
	return c
}

// awaitBase waits until the base consumes at every broker, as the manual asks before an orderly lane is created.
func (w *world) awaitBase(f *laneFamily) {
	w.eventually(f.name+" has offsets at every broker", func() error {
		masters, err := w.admin().Masters(w.ctx, everywhere)
		if err != nil {
			return err
		}
		configs, err := topicadmin.TopicConfigs(w.ctx, w.admin(), everywhere, f.topic.name)
		if err != nil {
			return err
		}
		for _, b := range masters {
			if configs[b.Name] == nil { // A rebalance does not expand ordered topics.
				continue
			}
			stats, err := groupadmin.ProgressAt(w.ctx, w.admin(), b, f.name, "")
			if err != nil {
				return err
			}
			if _, found := stats.OffsetTable[protocol.MessageQueue{BrokerName: b.Name, Topic: f.topic.name}]; !found {
				return fmt.Errorf("there is none at %s", b.Name)
			}
		}
		return nil
	})
}

func (w *world) stopLaneMember(f *laneFamily) {
	w.logf("stop the member of %s", f.lane)
	f.wanted.Store(false)
	for f.running.Load() {
		w.sleep(pace / 3)
	}
}

// deleteLane tries to delete a lane some time after its member has stopped. If that is refused, or the deleted lane
// keeps messages, the operator drains the lane, as the manual says.
func (w *world) deleteLane(f *laneFamily, pause time.Duration) {
	w.stopLaneMember(f)
	w.sleep(pause)
	w.do("delete "+f.lane, func() error {
		_, err := groupadmin.DeleteGroup(w.ctx, w.admin(), everywhere, f.lane, true)
		if err == nil {
			err = w.awaitRetired(f)
		}
		if err != nil {
			w.logf("%s is drained, because: %v", f.lane, err)
			w.drainLane(f)
		}
		return err
	})
	f.exists = false
}

// awaitRetired waits until no master has a deleted lane any more. It returns an error if the lane keeps messages.
func (w *world) awaitRetired(f *laneFamily) (keeps error) {
	w.eventually(f.lane+" has handed back its messages", func() error {
		checks, err := groupadmin.CheckGroups(w.ctx, w.admin(), everywhere, f.name)
		for _, l := range groupadmin.LanesIn(checks) {
			if l.Keeps != "" {
				keeps = errors.New(l.Keeps)
				return nil
			}
			err = fmt.Errorf("it is %s at %s", l.State, l.Broker)
		}
		return cmp.Or(err, w.healthy())
	})
	return keeps
}

// drainLane runs the member of a lane until the lane has finished. It creates the lane where it is deleted.
func (w *world) drainLane(f *laneFamily) {
	w.defineLane(f, protocol.AttrLanePercent, "0")
	w.do("drain "+f.lane, func() error {
		ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
		defer cancel()
		return groupadmin.DrainLane(ctx, w.admin(), everywhere, f.lane)
	})
	w.stopLaneMember(f)
}

// resetLaneOf resets the lane of a group, if it has one, as the notice of the group's own reset asks.
func (w *world) resetLaneOf(g *group) {
	for _, f := range w.families {
		if f.group == g && f.exists {
			w.resetOffsets(g, f.lane)
		}
	}
}
