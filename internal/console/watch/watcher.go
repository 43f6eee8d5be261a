// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Watcher asks the brokers of each cluster for rates, lag and disk usage, and stores the numbers in the history. What it costs does
// not depend on how many pages are open.
type Watcher struct {
	admin    *admin.Conn
	history  *History
	known    *KnownBrokers
	Interval time.Duration
	again    chan struct{} // begins a round
	Resets   *resets
	Jobs     *resend.Jobs // learns which dead letters were resent; may be nil

	RoundWait time.Duration // how long a request waits for the round after a change

	mu      sync.Mutex // guards the following fields
	snaps   []*Snapshot
	fault   error         // why the clusters are unknown
	changes int           // number of changes of the cluster with the console, and one for the start
	seen    int           // changes that snaps contains
	round   chan struct{} // closed after the current round
	read    time.Time     // when a request has last read snaps
	resting bool          // snaps may be several intervals old, see rest.go

	clusters map[string]*ClusterWatch // used by run only
}

// ClusterWatch holds what is needed to compute rates.
type ClusterWatch struct {
	Interval    time.Duration
	resets      *resets
	jobs        *resend.Jobs // see Watcher
	Last        *Snapshot
	watched     bool             // a request has read a snapshot lately
	restedSince time.Time        // is the time of the snapshot before the watcher has rested, or zero
	slowTook    [3]time.Duration // of the last readings of all groups and topics, the newest first
	topics      topicadmin.ListReader
	offsets     groupadmin.ProgressReader
	stopped     groupadmin.StoppedGroups
	trends      JavaTrends
	ends        counters           // of topics: sums of the end offsets
	consumed    counters           // of groups: sums of the offsets
	Puts        map[string][]int64 // of nodes: appends by duration
	turn        int                // next topic without a group to ask for
	refused     counters           // of nodes: refused messages
}

// counters holds the readings of counters by name, one for each broker: a broker that does not respond for a while changes no rates.
type counters map[string][]reading

// reading is a counter at a time.
type reading struct {
	broker string
	value  int64
	at     time.Time
	rate   float64 // increase per second since the reading before
	rated  bool    // there was one
}

// next adds a reading and returns the increase per second. Within half an interval it returns the rate before, because that of a short
// time says little.
func (c counters) next(name, broker string, value int64, at time.Time, interval time.Duration) float64 {
	i := slices.IndexFunc(c[name], func(r reading) bool { return r.broker == broker })
	if i < 0 {
		c[name] = append(c[name], reading{broker: broker, value: value, at: at})
		return 0
	}
	r := &c[name][i]
	if d := at.Sub(r.at); d >= interval/2 {
		*r = reading{broker, value, at, float64(max(value-r.value, 0)) / d.Seconds(), true}
	}
	return r.rate
}

// jump replaces the value of a reading. The rate stays as it is.
func (c counters) jump(name, broker string, value int64, at time.Time) {
	if i := slices.IndexFunc(c[name], func(r reading) bool { return r.broker == broker }); i >= 0 {
		c[name][i].value, c[name][i].at = value, at
	}
}

// last returns the time of the newest reading.
func (c counters) last(name string) time.Time {
	var last time.Time
	for _, r := range c[name] {
		if r.at.After(last) {
			last = r.at
		}
	}
	return last
}

// rated reports whether the rate of a counter is known: after the second reading.
func (c counters) rated(name string) bool {
	return slices.ContainsFunc(c[name], func(r reading) bool { return r.rated })
}

func NewWatcher(a *admin.Conn, h *History, known *KnownBrokers, interval time.Duration) *Watcher {
	return &Watcher{
		admin: a, history: h, known: known, Interval: interval, again: make(chan struct{}, 1), Resets: &resets{},
		changes: 1, round: make(chan struct{}), clusters: map[string]*ClusterWatch{},
	}
}

// Changed begins a round that asks for everything, because somebody has changed the cluster with the console.
func (w *Watcher) Changed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.changedLocked()
}

func (w *Watcher) changedLocked() {
	w.changes++
	select {
	case w.again <- struct{}{}:
	default:
	}
}

// Run asks until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	ticker := time.NewTicker(w.Interval)
	defer ticker.Stop()
	for {
		began := time.Now()
		w.ask(ctx)
		took := time.Since(began)
		if w.rest(ctx) && ctx.Err() == nil {
			ticker.Reset(w.Interval)
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-w.again:
			// A program that changes something all the time does not keep the brokers busy with this.
			if !sleep.For(ctx, 3*took-time.Since(began.Add(took))) {
				return
			}
		}
	}
}

// ask runs a round.
func (w *Watcher) ask(ctx context.Context) {
	w.mu.Lock()
	changes, all, watched := w.changes, w.changes > w.seen, w.watchedLocked()
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.seen = changes
		close(w.round)
		w.round = make(chan struct{})
	}()
	ctx, cancel := context.WithTimeout(ctx, max(w.Interval, DefaultInterval))
	defer cancel()
	names, err := clusteradmin.ClusterNames(ctx, w.admin)
	state, _ := clusteradmin.State(ctx, w.admin)       // without it, each missing broker is a problem of its own
	if state != nil && len(names) == 0 && err == nil { // without a leader, brokers that start cannot register
		names = []string{state.Cluster}
	}
	for _, name := range w.known.clusters() { // name servers forget a cluster without brokers
		if !slices.Contains(names, name) && err == nil {
			names = append(names, name)
		}
	}
	if ctx.Err() != nil && err != nil && errors.Is(err, context.Canceled) {
		return // stopping
	}
	nameServers, _ := clusteradmin.NameServerStates(ctx, w.admin) // It fails only if ClusterNames has failed.
	var snaps []*Snapshot
	for _, name := range names {
		if w.clusters[name] == nil {
			w.clusters[name] = &ClusterWatch{resets: w.Resets, jobs: w.Jobs, ends: counters{}, consumed: counters{}, Puts: map[string][]int64{}, refused: counters{}}
		}
		w.clusters[name].watched = watched
		s := w.clusters[name].Ask(ctx, w.admin, name, w.Interval, all)
		s.Known = w.known.update(name, s.Nodes, s.Drained, s.At)
		s.State, s.Outage = clusteradmin.StateFor(state, name, s.Nodes)
		s.NameServers = nameServers
		w.forgetRemoved(ctx, s)
		w.clusters[name].Store(w.history, s)
		snaps = append(snaps, s)
	}
	// Without a choice of the user, the first cluster is shown. Name servers also have clusters whose brokers are gone.
	slices.SortStableFunc(snaps, func(a, b *Snapshot) int { return cmp.Compare(min(len(b.Nodes), 1), min(len(a.Nodes), 1)) })
	maps.DeleteFunc(w.clusters, func(name string, _ *ClusterWatch) bool { return err == nil && !slices.Contains(names, name) })
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fault = err
	if err == nil {
		w.snaps = snaps
	}
}

// forgetRemoved forgets the missing brokers that the controllers have removed from their group ('goddard cluster remove').
func (w *Watcher) forgetRemoved(ctx context.Context, s *Snapshot) {
	var groups []string
	for _, b := range s.Known {
		if b.Missing && !slices.Contains(groups, b.Name) && slices.ContainsFunc(s.Nodes, func(n clusteradmin.NodeInfo) bool {
			return n.Name == b.Name && n.Table[protocol.GoddardVersionKey] != ""
		}) {
			groups = append(groups, b.Name)
		}
	}
	if len(groups) == 0 {
		return
	}
	states, err := clusteradmin.SyncStates(ctx, w.admin, groups)
	if err != nil {
		return // there are no controllers, or they have no leader now
	}
	s.Known = slices.DeleteFunc(s.Known, func(b KnownBroker) bool {
		g := states[b.Name]
		members := slices.Concat(g.InSync, g.NotInSync)
		return b.Missing && len(members) > 0 && !slices.ContainsFunc(members, func(r protocol.ReplicaState) bool { return r.BrokerAddr == b.Address }) &&
			w.known.Forget(s.Cluster, b.Address)
	})
}

// Snapshots returns the newest state of all clusters, and why it is not up to date. It waits a moment for the first round, and for the
// one after a change or a rest, so that lists contain what was just created.
func (w *Watcher) Snapshots(ctx context.Context) ([]*Snapshot, error) {
	timeout := time.After(w.RoundWait)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.read = time.Now()
	if w.resting {
		w.resting = false
		w.changedLocked()
	}
	for waiting, changes := true, w.changes; waiting && w.seen < changes; {
		round := w.round
		w.mu.Unlock()
		select {
		case <-round:
		case <-ctx.Done():
			waiting = false
		case <-timeout:
			waiting = false
		}
		w.mu.Lock()
	}
	return w.snaps, w.fault
}

// Ask returns a new snapshot. Requests whose responses are large in large clusters are sent less often there, unless all is set.
func (w *ClusterWatch) Ask(ctx context.Context, a *admin.Conn, name string, interval time.Duration, all bool) *Snapshot {
	w.Interval = interval
	s := &Snapshot{Cluster: name, At: time.Now()}
	target := admin.Target{Cluster: name}
	var err error
	s.Nodes, err = clusteradmin.ExtendedNodeInfos(ctx, a, target)
	if len(s.Nodes) == 0 && w.Last != nil && (errors.Is(err, route.ErrNoNameServer) || errors.Is(err, context.DeadlineExceeded)) {
		last := *w.Last // the brokers are unknown, not gone
		return &last
	}
	w.setRefused(s)
	w.SetCPU(s)
	s.Replicas, _ = clusteradmin.Replications(ctx, a, target) // RocketMQ 4 does not know the request; a broken node is reported above
	s.Mirror, s.Conflicts = clusteradmin.MirrorOf(ctx, a, s.Nodes)
	s.Backups, _ = clusteradmin.BackupArchives(ctx, a, target)
	s.Reports = findings.Reports(ctx, a, s.Nodes, findings.Query{})
	if old := w.Last; old != nil && !all && s.At.Sub(old.GroupsAt) < w.slowPause() && slices.Equal(s.Masters(), old.Masters()) {
		s.Topics, s.TopicRate, s.TopicGroups, s.Groups, s.DeadLetters, s.DeadSpans, s.Faults, s.Drained = old.Topics, old.TopicRate, old.TopicGroups, old.Groups, old.DeadLetters, old.DeadSpans, old.Faults, old.Drained
		s.GroupsAt, s.Incomplete = old.GroupsAt, old.Incomplete
		s.Checks, s.Unattended = old.Checks, old.Unattended
		w.Last = s
		return s
	}
	began := time.Now()
	topics, topicsErr := w.topics.Read(ctx, a, name)
	s.Topics = topics
	progress, err := w.offsets.Read(ctx, a, target)
	w.progress(s, progress)
	stopped, _ := w.stopped.Ask(ctx, a, target)
	for name, g := range s.Groups {
		g.Stopped = stopped[name]
		g.LaneOf = w.stopped.LaneOf(name)
	}
	if len(progress) > 0 || err == nil {
		w.otherTopics(ctx, a, s)
	}
	w.delays(ctx, a, s)
	w.deadLetters(ctx, a, s)
	w.readUsage(ctx, a, s)
	checks, checksErr := groupadmin.CheckGroups(ctx, a, target, "") // only Goddard's brokers know it
	s.setChecks(checks, checksErr)
	s.Drained, _ = clusteradmin.Drained(ctx, a, target)
	s.GroupsAt = s.At
	s.Incomplete = cmp.Or(err, topicsErr, ctx.Err()) != nil || errors.Is(checksErr, context.DeadlineExceeded)
	w.slowTook = [...]time.Duration{time.Since(began), w.slowTook[0], w.slowTook[1]}
	w.setFaults(ctx, a, s, checks, progress) // It waits for members that hang, which says nothing about the size of the cluster.
	w.Last = s
	return s
}

// setFaults sets the causes of the groups' faults, the most important first.
func (w *ClusterWatch) setFaults(ctx context.Context, a *admin.Conn, s *Snapshot, checks map[string]*protocol.GroupCheck,
	progress map[string]map[protocol.MessageQueue]protocol.OffsetWrapper,
) {
	finder := groupcause.Finder{Admin: a, Target: admin.Target{Cluster: s.Cluster}}
	s.Faults, _ = finder.Causes(ctx, groupcause.FaultsIn(checks))
	w.trends = w.trends.Observe(s, progress)
	slices.SortStableFunc(s.Faults, func(a, b groupcause.Cause) int {
		return cmp.Or(cmp.Compare(a.Rank(), b.Rank()), cmp.Compare(b.Waiting, a.Waiting))
	})
}

// slowRounds is the number of rounds after which all groups and topics are requested again at the latest.
const slowRounds = 20

// watchedRounds replaces slowRounds while somebody uses the console.
const watchedRounds = 6

// slowPause returns the time between two requests for all groups and topics. They take at most a twentieth of the time, and a tenth of that
// while nobody uses the console. The fastest of the last readings counts, because a single slow reading is a sign of
// overload, not of a large cluster.
func (w *ClusterWatch) slowPause() time.Duration {
	pause, longest := 20*slices.Min(w.slowTook[:]), watchedRounds*w.Interval
	if !w.watched {
		pause, longest = 10*pause, slowRounds*w.Interval
	}
	return min(max(pause, w.Interval), longest) - w.Interval/2
}

func (w *ClusterWatch) setRefused(s *Snapshot) {
	s.Refused = map[string]Refusals{}
	if w.Last != nil {
		maps.Copy(s.Refused, w.Last.Refused)
	}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Table == nil {
			continue
		}
		r := s.Refused[n.Addr]
		r.Rate = w.refused.next(n.Addr, "", int64(n.Number("putMessageFailedTimes")), s.At, w.Interval)
		if r.Rate > 0 {
			r.Last = s.At
		}
		s.Refused[n.Addr] = r
	}
}

// progress sets the lag and rates of groups, and the rates of their topics.
func (w *ClusterWatch) progress(s *Snapshot, all map[string]map[protocol.MessageQueue]protocol.OffsetWrapper) {
	s.Groups, s.TopicGroups, s.TopicRate = make(map[string]*GroupState, len(all)), map[string]int{}, map[string]float64{}
	ends, consumed := map[protocol.MessageQueue]int64{}, map[string]int64{}
	for name, queues := range all {
		g := &GroupState{}
		clear(consumed)
		for q, o := range queues {
			g.Lag, g.InFlight = g.Lag+o.Lag(), protocol.AddInFlight(g.InFlight, o.PopInFlight)
			consumed[q.BrokerName] += max(o.ConsumerOffset, 0) + o.FinishedAhead()
			if q.Topic == protocol.AllLightQueues {
				g.Light = true
				continue
			}
			if q.QueueID != protocol.AllLiteTopics { // their messages are also in the queues of the topic
				ends[q] = max(ends[q], o.BrokerOffset)
			} else {
				g.Lite = true
			}
			if !protocol.IsRetryTopic(q.Topic) && !slices.Contains(g.Topics, q.Topic) {
				g.Topics = append(g.Topics, q.Topic)
				s.TopicGroups[q.Topic]++
			}
		}
		slices.Sort(g.Topics)
		jumped := w.resets.since(s.Cluster, name, w.consumed.last(name)) // skipped messages are not consumed
		for broker, sum := range consumed {
			if jumped {
				w.consumed.jump(name, broker, sum, s.At)
			}
			g.Rate += w.consumed.next(name, broker, sum, s.At, w.Interval)
		}
		s.Groups[name] = g
	}
	maps.DeleteFunc(w.consumed, func(name string, _ []reading) bool { return all[name] == nil })
	w.measure(s, ends)
}

// measure sets the rates of topics from the end offsets of their queues.
func (w *ClusterWatch) measure(s *Snapshot, ends map[protocol.MessageQueue]int64) {
	type part struct{ topic, broker string }
	sums := map[part]int64{}
	for q, end := range ends {
		sums[part{q.Topic, q.BrokerName}] += end
	}
	rates := map[string]float64{}
	for p, sum := range sums {
		rates[p.topic] += w.ends.next(p.topic, p.broker, sum, time.Now(), w.Interval)
	}
	for topic, rate := range rates {
		if w.ends.rated(topic) {
			s.TopicRate[topic] = rate
		}
	}
}

// reportedRates returns the rates of topics that the brokers report. known is false if there are masters that do not, such as RocketMQ's.
func (s *Snapshot) reportedRates() (rates map[string]float64, known bool) {
	rates, known = map[string]float64{}, true
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.ID == 0 && n.Table != nil {
			own, reported := n.TopicRates()
			for topic, rate := range own {
				rates[topic] += rate
			}
			known = known && reported
		}
	}
	return rates, known
}

// othersTime is how long topics without a consumer group are asked for in one round.
const othersTime = 500 * time.Millisecond

// otherTopics sets the rates of topics without a consumer group, which the progress of groups does not contain. RocketMQ's brokers need a
// request for each topic, so they take turns.
func (w *ClusterWatch) otherTopics(ctx context.Context, a *admin.Conn, s *Snapshot) {
	var others []string
	rates, reported := s.reportedRates()
	for _, topic := range s.Topics {
		if _, known := s.TopicRate[topic]; !known && naming.KindOf(topic) == naming.KindNormal {
			if reported {
				s.TopicRate[topic] = rates[topic]
				continue
			}
			others = append(others, topic)
			if w.Last != nil && w.ends.rated(topic) {
				s.TopicRate[topic] = w.Last.TopicRate[topic]
			}
		}
	}
	maps.DeleteFunc(w.ends, func(topic string, _ []reading) bool {
		_, found := slices.BinarySearch(s.Topics, topic)
		return !found
	})
	if len(others) == 0 {
		return
	}
	began, asked := time.Now(), atomic.Int64{}
	results := make([]map[protocol.MessageQueue]protocol.TopicOffset, len(others))
	parallel.For(maxParallel, len(others), func(i int) {
		if time.Since(began) > othersTime {
			return
		}
		asked.Add(1)
		results[i], _ = topicadmin.TopicStats(ctx, a, admin.Target{Cluster: s.Cluster}, others[(w.turn+i)%len(others)])
	})
	ends := map[protocol.MessageQueue]int64{}
	for _, queues := range results {
		for q, o := range queues {
			ends[q] = o.MaxOffset
		}
	}
	w.measure(s, ends)
	w.turn = (w.turn + int(asked.Load())) % len(others)
}

// lateGroups is the number of groups for which the age of the first unread message is requested.
const lateGroups = 20

func (w *ClusterWatch) delays(ctx context.Context, a *admin.Conn, s *Snapshot) {
	late := s.Behind(lateGroups)
	parallel.For(maxParallel, len(late), func(i int) {
		g := s.Groups[late[i]]
		topics := g.Topics
		if g.Light {
			topics = append(slices.Clone(topics), protocol.AllLightQueues)
		}
		g.Behind = delayOf(ctx, a, admin.Target{Cluster: s.Cluster}, late[i], topics)
	})
}

// delayOf returns the age of the first unread message of a group, 0 if it is unknown.
func delayOf(ctx context.Context, a *admin.Conn, t admin.Target, group string, topics []string) time.Duration {
	longest := int64(0)
	for _, topic := range topics {
		queues, _ := groupadmin.TimeSpans(ctx, a, t, group, topic)
		for _, q := range queues {
			longest = max(longest, q.DelayTime)
		}
	}
	return time.Duration(longest) * time.Millisecond
}

func (w *ClusterWatch) deadLetters(ctx context.Context, a *admin.Conn, s *Snapshot) {
	s.DeadLetters, s.DeadSpans = map[string]int64{}, map[string][]topicadmin.QueueSpan{}
	var groups, topics []string
	for _, topic := range s.Topics {
		if protocol.IsDeadLetterTopic(topic) {
			groups = append(groups, naming.GroupOf(topic))
			topics = append(topics, topic)
		}
	}
	if len(groups) == 0 {
		return
	}
	brokers, _ := a.Readable(ctx, admin.Target{Cluster: s.Cluster})
	contents, _ := admin.Each("ask for the dead letters", brokers, func(b admin.Broker) (topicadmin.Contents, error) {
		return topicadmin.ContentsAt(ctx, a, b, topics, protocol.TopicContentsHeader{Queues: true})
	})
	spans := make([][]topicadmin.QueueSpan, len(groups))
	parallel.For(maxParallel, len(groups), func(i int) {
		for j, b := range brokers {
			for id, o := range contents[j][topics[i]].Queues {
				spans[i] = append(spans[i], topicadmin.QueueSpan{
					Broker:  admin.Broker{Name: b.Name, Addr: b.Addr},
					Topic:   topics[i],
					QueueID: int32(id),
					First:   o.MinOffset,
					End:     o.MaxOffset,
				})
			}
		}
		if len(spans[i]) > 0 && w.jobs != nil {
			_ = w.jobs.Load(ctx, a, groups[i], spans[i]) // the next round asks again
		}
	})
	for i, all := range spans {
		if n := (&groupadmin.DeadLetters{Spans: all}).Count(); n > 0 {
			s.DeadLetters[groups[i]], s.DeadSpans[groups[i]] = n, all
		}
	}
}

// Series of the history. Those of topics, groups and brokers end with the name.
const (
	SeriesIn         = "in"
	SeriesOut        = "out"
	SeriesLag        = "lag"
	SeriesFailed     = "failed" // messages that were refused
	SeriesHalf       = "p50"
	SeriesSlow       = "p99"
	SeriesDisk       = "disk/"
	SeriesNodeIn     = "in/"
	SeriesNodeOut    = "out/"
	SeriesNodeFailed = "failed/"
	SeriesTopic      = "topic/"
	SeriesGroup      = "group/"
	SeriesUnread     = "unread/"
	SeriesAge        = "age/"
)

// Store adds the numbers of a snapshot to the history. Topics and groups have a series from the first message on.
func (w *ClusterWatch) Store(h *History, s *Snapshot) {
	add := func(name string, value float64) { h.add(s.Cluster+"/"+name, w.restedSince, s.At, value) }
	var in, out, failed float64
	times := map[float64]int64{}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Table == nil {
			continue
		}
		title := n.Title()
		add(SeriesDisk+title, 100*n.Number("commitLogDiskRatio"))
		add(SeriesNodeIn+title, n.Rate("putTps"))
		add(SeriesNodeOut+title, n.Rate("getTransferredTps"))
		add(SeriesNodeFailed+title, s.Refused[n.Addr].Rate)
		failed += s.Refused[n.Addr].Rate
		if n.ID != 0 {
			continue
		}
		in, out = in+n.Rate("putTps"), out+n.Rate("getTransferredTps")
		w.addTimes(times, n)
	}
	if len(s.Masters()) == 0 {
		return // nothing is known
	}
	add(SeriesIn, in)
	add(SeriesOut, out)
	add(SeriesFailed, failed)
	if half, ok := percentile(times, 0.5); ok {
		slow, _ := percentile(times, 0.99)
		add(SeriesHalf, half)
		add(SeriesSlow, slow)
	}
	if s.GroupsAt.Before(s.At) || s.Incomplete && len(s.Groups) == 0 {
		return // this round has not measured the groups and topics
	}
	s.storeUsage(add)
	total := int64(0)
	for name, g := range s.Groups {
		if naming.IsSystemGroup(name) {
			continue
		}
		total += g.Lag
		if g.Lag > 0 || g.Rate > 0 || h.Has(s.Cluster+"/"+SeriesUnread+name) {
			add(SeriesUnread+name, float64(g.Lag))
			if w.consumed.rated(name) {
				add(SeriesGroup+name, g.Rate)
			}
			add(SeriesAge+name, g.Behind.Seconds())
		}
	}
	add(SeriesLag, float64(total))
	for name, rate := range s.TopicRate {
		if naming.KindOf(name) == naming.KindNormal && (rate > 0 || h.Has(s.Cluster+"/"+SeriesTopic+name)) {
			add(SeriesTopic+name, rate)
		}
	}
}

// maxParallel is the number of requests that a round sends at the same time.
const maxParallel = 16

// These are the defaults of the watcher.
const (
	DefaultRoundWait = 3 * time.Second
	DefaultInterval  = 10 * time.Second
)
