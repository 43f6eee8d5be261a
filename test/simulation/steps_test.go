// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package simulation

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rates are the numbers of steps of each kind among 1000. They differ between histories: some failures need many elections, others
// need a quiet group.
type rates struct {
	request, answer, notify, elect, crash, power, disk int
}

func (w *world) drawRates() {
	some := func(most int) int { return w.rng.IntN(2) * w.rng.IntN(most) }
	w.rates = rates{
		request: 20 + w.rng.IntN(100), answer: 20 + w.rng.IntN(100), notify: 20 + w.rng.IntN(80),
		elect: 2 + some(30), crash: some(20), power: some(20), disk: some(10),
	}
}

// step does one random thing.
func (w *world) step() {
	w.now += time.Duration(w.rng.IntN(20)) * time.Millisecond
	if w.weak { // leases last for a second
		w.now += time.Duration(w.rng.IntN(50)) * time.Millisecond
		w.deliverBeat()
	}
	b := w.brokers[w.rng.IntN(len(w.brokers))]
	if w.majority {
		w.stepMajority(b)
	}
	n := w.rng.IntN(1000)
	is := func(rate int) bool { n -= rate; return n < 0 }
	switch r := &w.rates; {
	case is(r.request):
		w.deliverRequest()
	case is(r.answer):
		w.deliverAnswer()
	case is(r.notify):
		w.notify(b)
	case is(r.elect):
		w.electAny()
	case is(r.disk):
		w.backUpOrFail(b)
	case !b.running:
		if w.rng.IntN(4) == 0 {
			w.start(b)
		}
	case is(r.crash):
		w.crash(b, false)
	case is(r.power):
		w.crash(b, true)
	case b.replica == nil:
		w.register(b)
	case b.changed:
		w.begin(b)
	case b.replica.Role() == replication.RoleMaster:
		w.lead(b)
	case b.replica.Role() == replication.RoleFollower:
		w.follow(b)
	}
}

// lead does something that a master does.
func (w *world) lead(b *broker) {
	if w.weak && w.rng.IntN(3) == 0 {
		w.beats = append(w.beats, beat{b, b.run, b.replica.Epoch(), w.now})
	}
	switch w.rng.IntN(5) {
	case 0, 1:
		w.produce(b)
	case 2:
		b.durable = len(b.log)
	case 3:
		w.acknowledge(b)
	case 4:
		w.tick(b)
	}
}

// follow does something that a follower does.
func (w *world) follow(b *broker) {
	if !b.connected() {
		w.connect(b)
		return
	}
	switch n := w.rng.IntN(20); {
	case n < 8:
		w.copy(b, 1+w.rng.IntN(4))
	case n < 12:
		w.report(b)
	case n < 19:
		w.deliverReport(b)
	default:
		w.disconnect(b)
	}
}

// start starts a process, or opens the broker again in the same one.
func (w *world) start(b *broker) {
	b.run++
	b.running, b.replica, b.changed, b.led = true, nil, false, false
	b.stream, b.reports, b.asked, b.readable = nil, nil, nil, 0
	b.instance, b.known = strconv.Itoa(b.name)+"."+strconv.Itoa(b.run), ""
	b.instances = append(b.instances, b.instance)
	b.epochs = b.epochs.Before(int64(len(b.log)))
	if w.mistake.forgetEpoch {
		b.epoch = 0
		if n := len(b.log); n > 0 {
			b.epoch = b.log[n-1].epoch
		}
	}
	w.log("broker %d starts: id %d, instances %v, epoch %d, %d records %s", b.name, b.id, b.instances, b.epoch, len(b.log), b.suspect)
}

// register sends the registration of a process.
func (w *world) register(b *broker) {
	w.requests = append(w.requests, request{from: b, run: b.run, event: controller.Event{Register: &controller.Register{
		Cluster: "c", Group: groupName, ID: b.id, Addr: "b" + strconv.Itoa(b.name) + ":1", Instance: b.instance, Previous: append(slices.Clone(b.instances), b.known),
		Suspect: b.suspect, Epoch: b.epoch, LogEnd: int64(len(b.log)), Lease: w.weak || w.majority, Server: b.server(),
	}}})
}

// deliverRequest delivers a request to the controller. A copy may arrive later.
func (w *world) deliverRequest() {
	if len(w.requests) == 0 {
		return
	}
	i := w.rng.IntN(len(w.requests))
	r := w.requests[i]
	if w.rng.IntN(4) > 0 || len(w.requests) > 20 {
		w.requests = slices.Delete(w.requests, i, i+1)
	}
	if r.event.Register != nil {
		w.registerAt(r)
		return
	}
	e := *r.event.Alter
	g := w.group()
	if w.majority {
		if stay := w.live.Keep(w.time(), g, &e, true); len(stay) > 0 {
			e.InSync, e.Quorum = append(slices.Clone(e.InSync), stay...), g.Quorum
		}
	}
	if w.mistake.oldRegistration {
		e.Registrations = map[int64]int64{}
		for _, id := range e.InSync {
			if member := g.Replica(id); member != nil {
				e.Registrations[id] = member.Registration
			}
		}
	}
	result := w.state.Apply(controller.Event{Alter: &e})
	w.log("broker %d requests in-sync set %v in epoch %d: %v", r.from.name, e.InSync, e.Epoch, result.Err)
	if w.mistake.lateRequest && result.Err != nil && e.Epoch < g.Epoch {
		g.InSync = slices.Clone(e.InSync)
		g.SetEpoch++
	}
	w.decided()
	if code := codeOf(result.Err); code != protocol.ControllerInvalidMaster && code != protocol.ControllerFencedMasterEpoch {
		w.answers = append(w.answers, answer{r, w.decisions[len(w.decisions)-1]})
	}
}

func codeOf(err error) int32 {
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		return e.Code
	}
	return 0
}

// registerAt applies a registration and delivers the response, unless it is lost.
func (w *world) registerAt(r request) {
	b, master := r.from, int64(0)
	if g := w.group(); g != nil {
		master = g.Master
	}
	result := w.state.Apply(r.event)
	g := w.group()
	if w.mistake.sameEpoch {
		g.Master = master
	}
	w.decided()
	if e := r.event.Register; w.majority && result.Err == nil && b.run == r.run && b.replica == nil {
		w.live.Heard(w.time(), groupName, result.Replica.ID, controller.Heartbeat{
			Registration: result.Replica.Registration, Epoch: e.Epoch, LogEnd: e.LogEnd, LogEpoch: b.epochs.Last(e.LogEnd), Registering: true,
		})
	}
	if !b.running || b.run != r.run || b.replica != nil || w.rng.IntN(4) == 0 {
		return
	}
	switch {
	case codeOf(result.Err) == protocol.ControllerBrokerIDInvalid:
		b.known, b.suspect = result.Replica.Instance, "old data"
		w.log("broker %d has an old copy of its data", b.name)
		return
	case result.Err != nil && w.hasLeft(b):
		return
	case result.Err != nil:
		w.violated("broker %d cannot register: %v", b.name, result.Err)
	case result.Replica.Suspect != "":
		return
	}
	b.epoch = max(b.epoch, result.Replica.Since)
	b.id, b.registration, b.suspect, b.old, b.instances = result.Replica.ID, result.Replica.Registration, "", false, []string{b.instance}
	known := b.epoch
	if w.mistake.sameEpoch {
		known--
	}
	b.replica = replication.NewReplica(b.id, known)
	if w.majority {
		w.configure(b)
	}
	w.log("broker %d is admitted with id %d", b.name, b.id)
	if !w.mistake.forgetEpoch {
		w.learn(b, w.decisions[len(w.decisions)-1])
	}
}

func (w *world) learn(b *broker, d replication.Decision) {
	if b.running && b.replica != nil && b.replica.Learn(d) {
		w.log("broker %d learns of epoch %d", b.name, d.Epoch)
		b.changed = true
	}
}

// notify delivers a notification or the response to a heartbeat, possibly an old one.
func (w *world) notify(b *broker) {
	n := len(w.decisions)
	if n == 0 {
		return
	}
	i := n - 1
	if w.rng.IntN(3) == 0 {
		i = w.rng.IntN(n)
	}
	w.learn(b, w.decisions[i])
}

// deliverAnswer delivers or loses the response to a change of the in-sync set.
func (w *world) deliverAnswer() {
	if len(w.answers) == 0 {
		return
	}
	i := w.rng.IntN(len(w.answers))
	a := w.answers[i]
	w.answers = slices.Delete(w.answers, i, i+1)
	b := a.from
	if b.run != a.run || !b.running || b.asked != a.set || w.rng.IntN(5) == 0 {
		return // lost, or an answer to an earlier request
	}
	w.learn(b, a.decision)
	b.replica.Answered()
	b.asked = nil
}

// begin gives a broker the role of the newest decision.
func (w *world) begin(b *broker) {
	if b.led {
		w.start(b)
		return
	}
	d := b.replica.Decision()
	b.stream = nil
	if d.Master != 0 {
		b.epoch = max(b.epoch, d.Epoch)
	}
	if w.rng.IntN(20) == 0 {
		w.crash(b, false)
		return
	}
	b.replica.Begin(w.now, int64(len(b.log)))
	b.changed = false
	w.log("broker %d is %s in epoch %d, with %d records", b.name, b.replica.Role(), d.Epoch, len(b.log))
	if b.replica.Role() != replication.RoleMaster {
		return
	}
	b.led, b.synced, b.reports, b.asked = true, 0, nil, nil
	b.leased, b.arrived = len(b.log), make([]bool, len(b.log))
	start := int64(len(b.log))
	if !w.mistake.sameEpoch || len(b.epochs) == 0 || b.epochs[len(b.epochs)-1].Number != d.Epoch {
		b.epochs = append(b.epochs.Before(start), replication.Epoch{Number: d.Epoch, Start: start})
	}
	w.checkMaster(b)
	if !w.majority || w.rng.IntN(2) == 0 { // A new master need not write anything.
		w.produce(b)
	}
}

// produce appends a record at the master.
func (w *world) produce(b *broker) {
	w.lastID++
	b.log = append(b.log, record{b.replica.Epoch(), w.lastID})
	w.hold(b, w.lastID)
	w.accepted[w.lastID] = !b.replica.Few(w.least)
	b.arrived = append(b.arrived, b.replica.Leased(w.now))
}

// hold stores that a broker has a record.
func (w *world) hold(b *broker, id int32) {
	if !slices.Contains(w.holders[id], b.id) {
		w.holders[id] = append(w.holders[id], b.id)
	}
}

// acknowledge acknowledges what the in-sync set has.
func (w *world) acknowledge(b *broker) {
	end := b.durable
	if w.memory {
		end = len(b.log)
	}
	end = int(min(int64(end), max(w.confirmed(b), w.agreed(b, int64(end)))))
	if g := w.group(); w.mistake.name == "" && b.replica.Epoch() == g.Epoch && g.Master == b.id {
		needed := append(b.replica.Needed(), b.id)
		for _, id := range g.InSync {
			if !slices.Contains(needed, id) {
				w.violated("master %d waits for %v, but the in-sync set is %v", b.name, needed, g.InSync)
			}
		}
	}
	for at := b.synced; at < end; at++ {
		w.checkCopies(b, b.log[at].id)
		if at == len(w.committed) {
			w.committed = append(w.committed, b.log[at])
		} else if w.committed[at] != b.log[at] && !w.lossy {
			w.violated("master %d acknowledges record %v at %d, where %v is acknowledged", b.name, b.log[at], at, w.committed[at])
		}
	}
	if end > b.synced {
		w.log("master %d acknowledges %d records", b.name, end)
		b.synced, b.readable = end, end
	}
	w.checkMaster(b)
	if w.weak {
		w.acknowledgeLeased(b)
	}
}

// acknowledgeLeased acknowledges what only some brokers have. The next master may lack it. But once the controller has elected another master,
// the old one must not do this any more.
func (w *world) acknowledgeLeased(b *broker) {
	for b.leased = max(b.leased, b.synced); b.leased < len(b.log); b.leased++ {
		if w.mistake.leaseOnce {
			if !b.arrived[b.leased] {
				continue
			}
		} else if !b.replica.Leased(w.now) {
			return
		}
		if g := w.group(); g.Epoch > b.replica.Epoch() {
			w.violated("master %d of epoch %d acknowledges record %v with its lease, although epoch %d has begun", b.name, b.replica.Epoch(), b.log[b.leased], g.Epoch)
		}
	}
}

// deliverBeat delivers, or loses, a heartbeat of a master that needs a lease, and a response to one.
func (w *world) deliverBeat() {
	take := func(from *[]beat) (b beat, ok bool) {
		if len(*from) == 0 || w.rng.IntN(3) == 0 {
			return b, false
		}
		i := w.rng.IntN(len(*from))
		b = (*from)[i]
		*from = slices.Delete(*from, i, i+1)
		return b, w.rng.IntN(5) > 0
	}
	if b, ok := take(&w.beats); ok {
		w.answerBeat(b)
	}
	if b, ok := take(&w.leases); ok && b.from.running && b.from.run == b.run && b.from.replica != nil {
		b.from.replica.Renew(b.epoch, b.sent)
	}
}

// answerBeat extends the lease of a master, unless another one was elected, or will be.
func (w *world) answerBeat(b beat) {
	if g := w.group(); g.Epoch == b.epoch && w.election == nil && w.live.ExtendLease(w.time(), g, b.from.id) {
		w.leases = append(w.leases, b)
	}
}

// checkCopies checks that enough brokers have a record that is acknowledged with code 0.
func (w *world) checkCopies(b *broker, id int32) {
	few := b.replica.Few(w.least)
	if w.mistake.minimumOnce {
		few = !w.accepted[id]
	}
	if n := len(w.holders[id]); !few && n < w.least {
		w.violated("master %d acknowledges record %d, which %d brokers have instead of %d", b.name, id, n, w.least)
	}
}

// confirmed returns what the followers have confirmed.
func (w *world) confirmed(b *broker) int64 {
	var needed []int64
	switch d := b.replica.Decision(); {
	case w.mistake.shrinkFirst && b.asked != nil:
		needed = b.asked.InSync
	case w.mistake.growLate:
		needed = d.InSync
	case w.mistake.joinEarly:
		needed = slices.Clone(d.InSync)
		if b.asked != nil {
			needed = append(needed, b.asked.InSync...)
		}
	default:
		return b.replica.Confirmed()
	}
	at := int64(math.MaxInt64)
	for _, id := range needed {
		if id != b.id {
			at = min(at, b.reportOf(id))
		}
	}
	return at
}

func (b *broker) reportOf(id int64) int64 {
	for _, r := range b.reports {
		if r.id == id {
			return r.offset
		}
	}
	return 0
}

// tick lets a master check its followers, and send a request to the controller.
func (w *world) tick(b *broker) {
	b.replica.Tick(w.now, int64(len(b.log)))
	r := b.replica.Request(w.now)
	if w.mistake.joinEarly {
		if r = b.asked; r == nil {
			r = w.requestEarly(b)
		}
	}
	if r == nil {
		return
	}
	b.asked = r
	if len(w.requests) < 20 {
		w.requests = append(w.requests, request{from: b, run: b.run, set: r, event: controller.Event{Alter: &controller.Alter{
			Group: groupName, Master: b.id, Epoch: r.Epoch, InSync: r.InSync, Quorum: r.Quorum, SetEpoch: r.SetEpoch, Registrations: r.Registrations,
		}}})
	}
}

// requestEarly returns a request to add all followers that have reported anything.
func (w *world) requestEarly(b *broker) *replication.Request {
	d := b.replica.Decision()
	r := &replication.Request{Epoch: d.Epoch, SetEpoch: d.SetEpoch, InSync: slices.Clone(d.InSync), Registrations: map[int64]int64{}}
	for _, report := range b.reports {
		if !slices.Contains(r.InSync, report.id) {
			r.InSync = append(r.InSync, report.id)
		}
		r.Registrations[report.id] = w.group().Replica(report.id).Registration
	}
	if len(r.InSync) == len(d.InSync) {
		return nil
	}
	return r
}

// connect connects a follower to its master. It truncates what the master does not have.
func (w *world) connect(b *broker) {
	d := b.replica.Decision()
	i := slices.IndexFunc(w.brokers, func(m *broker) bool { return m.id == d.Master && m.acts() && m.replica.Epoch() == d.Epoch })
	if i < 0 {
		return
	}
	m := w.brokers[i]
	at, ok := replication.TruncateAt(b.epochs, int64(len(b.log)), m.epochs, int64(len(m.log)))
	if !ok {
		at = 0
	}
	if w.mistake.truncateByLength {
		at = int64(min(len(b.log), len(m.log)))
	}
	w.log("broker %d follows broker %d in epoch %d, with %d of %d records", b.name, m.name, d.Epoch, at, len(b.log))
	b.truncate(int(at))
	b.stream = &stream{master: m, run: m.run, epoch: d.Epoch}
}

func (b *broker) truncate(end int) {
	b.log, b.durable = b.log[:end:end], min(b.durable, end)
	b.epochs = b.epochs.Before(int64(end))
}

// copy copies records of the master.
func (w *world) copy(b *broker, n int) {
	from := b.stream.master.log
	for at := len(b.log); at < len(from) && n > 0; at, n = at+1, n-1 {
		r := from[at]
		if last := len(b.epochs) - 1; last < 0 || b.epochs[last].Number != r.epoch {
			b.epochs = append(b.epochs[:last+1:last+1], replication.Epoch{Number: r.epoch, Start: int64(at)})
		}
		b.log = append(b.log, r)
		w.hold(b, r.id)
	}
	b.readable = max(b.readable, min(len(b.log), b.stream.master.readable))
}

// report sends the end of a follower's log to its master, after a sync.
func (w *world) report(b *broker) {
	if !w.memory {
		b.durable = len(b.log)
	}
	b.stream.pending = append(b.stream.pending, int64(len(b.log)))
}

func (w *world) deliverReport(b *broker) {
	s := b.stream
	if len(s.pending) == 0 {
		return
	}
	offset := s.pending[0]
	s.pending = s.pending[1:]
	m := s.master
	m.replica.Report(b.id, b.registration, offset, w.now)
	i := slices.IndexFunc(m.reports, func(r report) bool { return r.id == b.id })
	if i < 0 {
		m.reports = append(m.reports, report{b.id, offset})
	} else {
		m.reports[i].offset = offset
	}
}

// disconnect closes the connection of a follower. The master may not notice.
func (w *world) disconnect(b *broker) {
	if b.connected() && w.rng.IntN(3) > 0 {
		b.stream.master.replica.Disconnected(b.id)
	}
	b.stream = nil
}

// crash ends a process. Without power, only what was synced remains.
func (w *world) crash(b *broker, power bool) {
	w.disconnect(b)
	b.running, b.replica = false, nil
	if !power {
		w.log("broker %d is killed", b.name)
		return
	}
	w.log("broker %d loses power, %d of %d records remain", b.name, b.durable, len(b.log))
	b.truncate(b.durable)
	if w.memory && !w.mistake.trustMemory && b.id != 0 {
		b.suspect = protocol.SuspectMemory
	}
}

// backUpOrFail copies the disk of a broker. A stopped broker may also get its backup back, or an empty disk.
func (w *world) backUpOrFail(b *broker) {
	switch n := w.rng.IntN(8); {
	case n < 5:
		b.backup = b.disk.clone()
	case b.running:
	case n == 5:
		w.log("broker %d gets an empty disk", b.name)
		b.disk, b.suspect, b.old = disk{}, "", false
	case b.backup != nil && w.state.Placement != nil: // if its broker was released since, it needs an operator
	case b.backup != nil && b.backup.id != 0 && !slices.Contains(b.backup.instances, w.group().Replica(b.backup.id).Instance):
		// A backup of the last registered process is recognized only by the length of its log.
		w.log("the disk of broker %d is restored from a backup", b.name)
		b.disk, b.suspect, b.old = *b.backup.clone(), "", true
	}
}

// electAny elects any master that is allowed, for no reason: a switch must be safe at any moment. The in-sync set may change before the
// controllers have agreed.
func (w *world) electAny() {
	g := w.group()
	if e := w.election; e != nil {
		w.election = nil
		e.Lossy = e.Lossy || w.mistake.oldChoice
		w.apply(e)
		return
	}
	if g != nil && isPartial(g) {
		w.electByMajority(g)
		return
	}
	if g == nil || (!w.majority && !w.live.EndLease(w.time(), g)) {
		return
	}
	e := &controller.Elect{Group: groupName, Epoch: g.Epoch}
	from := g.InSync
	if g.Epoch == 0 || w.mistake.unclean {
		from = nil
		for _, r := range g.Replicas {
			// The first master has sent a heartbeat, so it has saved its id.
			if g.Epoch > 0 || slices.ContainsFunc(w.brokers, func(b *broker) bool { return b.id == r.ID }) {
				from = append(from, r.ID)
			}
		}
	}
	if len(from) == 0 {
		return
	}
	e.Lossy = w.mistake.unclean
	e.Master = from[w.rng.IntN(len(from))]
	if g.Epoch > 0 {
		for _, id := range from {
			if w.rng.IntN(2) == 0 {
				e.InSync = append(e.InSync, id)
			}
		}
	}
	if w.rng.IntN(3) == 0 {
		w.election = e
		return
	}
	w.apply(e)
}

func (w *world) apply(e *controller.Elect) {
	if w.mistake.electDrops && e.Proven {
		e.InSync = slices.DeleteFunc(e.InSync, func(id int64) bool { return !w.live.Alive(w.time(), w.group(), w.group().Replica(id)) })
	}
	if r := w.state.Apply(controller.Event{Elect: e}); r.Err == nil {
		w.lossy = w.lossy || e.Lossy && !w.mistake.unclean && !w.mistake.oldChoice
		w.decided()
	}
}
