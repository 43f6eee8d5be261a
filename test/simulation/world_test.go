// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const groupName = "g"

// record is an entry of a log. Its position is its offset.
type record struct {
	epoch int32
	id    int32 // unique
}

// world is one broker group with its controller. The controllers count as one, because raft makes them behave like one.
type world struct {
	rng     *rand.Rand
	mistake mistake
	memory  bool // brokers confirm what is in memory (ASYNC_FLUSH)
	weak    bool // the master acknowledges what only some brokers have, while it has a lease (allAckInSyncStateSet=false)
	trace   *strings.Builder
	rates   rates

	now       time.Duration
	state     *controller.State
	live      *controller.Liveness
	decisions []replication.Decision // all that the controller has made
	election  *controller.Elect      // proposed, and not decided yet; nil: none
	requests  []request              // on their way to the controller, or copies that arrive later
	answers   []answer               // on their way to brokers
	beats     []beat                 // heartbeats on their way to the controller
	leases    []beat                 // their responses, on their way to the master
	brokers   []*broker

	majority bool        // masters may acknowledge by majority, see majority_test.go
	pulses   []heartbeat // on their way to the controller

	least     int               // minInSyncReplicas
	holders   map[int32][]int64 // ids of the brokers that have had a record, by its id
	accepted  map[int32]bool    // records that arrived while the in-sync set had enough members
	committed []record          // acknowledged to a producer, by position
	lastID    int32
	lossy     bool // an election has accepted that messages are lost
}

// request is a request to the controller.
type request struct {
	event controller.Event
	from  *broker
	run   int                  // of the process that has sent it
	set   *replication.Request // that a master has sent
}

// answer is the response to a request of a master.
type answer struct {
	request
	decision replication.Decision
}

// beat is a heartbeat of a master that needs a lease, or the response to it.
type beat struct {
	from  *broker
	run   int
	epoch int32
	sent  time.Duration
}

// broker is one broker: a disk, and a process unless it is stopped.
type broker struct {
	name int

	disk
	backup *disk // an old copy of the disk
	old    bool  // the disk is the backup, and the process is not admitted yet

	run          int // counts the processes
	running      bool
	registration int64 // of the process
	instance     string
	known        string // with an old disk: the last process that the controller knows
	suspect      protocol.Suspicion
	replica      *replication.Replica // nil until the controller has admitted the process
	changed      bool                 // the role has to change
	led          bool                 // the process has been master
	readable     int                  // end of what consumers can read
	synced       int                  // of a master
	leased       int                  // end of what it has acknowledged with a lease
	arrived      []bool               // by position: it had a lease when the record arrived
	stream       *stream              // of a follower
	reports      []report             // received by the master, for mistakes that replace Replica.Confirmed
	asked        *replication.Request // that a master has sent, and that is not answered
}

// disk is what a process finds when it starts.
type disk struct {
	id        int64
	instances []string // processes since the last one that was admitted
	epoch     int32
	epochs    replication.Epochs
	log       []record
	durable   int // records that survive a power failure
}

func (d *disk) clone() *disk {
	c := *d
	c.epochs, c.log, c.instances = slices.Clone(d.epochs), slices.Clone(d.log), slices.Clone(d.instances)
	return &c
}

// stream is the connection of a follower to its master.
type stream struct {
	master  *broker
	run     int
	epoch   int32
	pending []int64 // reports on their way
}

type report struct{ id, offset int64 }

func newWorld(seed uint64, m mistake) *world {
	w := &world{rng: rand.New(rand.NewPCG(seed, 1)), mistake: m, state: &controller.State{}, live: controller.NewLiveness()}
	w.memory = w.rng.IntN(3) == 0
	w.drawRates()
	if m.memory { // such mistakes matter when machines lose power
		w.memory, w.rates = true, rates{request: 120, answer: 30, notify: 60, elect: 30, power: 20}
	}
	w.weak = m.weak || w.rng.IntN(4) == 0 && m.name == ""
	n := 3
	if w.rng.IntN(8) == 0 {
		n = 2 + 3*w.rng.IntN(2)
	}
	w.least, w.holders = 1+w.rng.IntN(n), map[int32][]int64{}
	w.accepted = map[int32]bool{}
	if m.majority {
		w.majority, w.weak = true, false
		w.state.Apply(controller.Event{Upgrade: &controller.FinishUpgrade{Format: dataformat.V11}})
		n = []int{2, 3, 3, 3, 3, 4, 5, 5}[w.rng.IntN(8)]
		w.least = n/2 + 1
	}
	for i := range n {
		w.brokers = append(w.brokers, &broker{name: i + 1})
	}
	return w
}

func (w *world) log(format string, a ...any) {
	if w.trace != nil {
		fmt.Fprintf(w.trace, "%6d ms  %s\n", w.now.Milliseconds(), fmt.Sprintf(format, a...))
	}
}

// violation is what a history panics with if a rule was broken.
type violation string

func (w *world) violated(format string, a ...any) {
	w.log("VIOLATION: "+format, a...)
	panic(violation(fmt.Sprintf(format, a...)))
}

func (w *world) group() *controller.Group { return w.state.Group(groupName) }

// time returns the time for the controller.
func (w *world) time() time.Time { return time.Unix(1000, 0).Add(w.now) }

// decided stores the present decision of the controller if it is new.
func (w *world) decided() {
	g := w.group()
	d := replication.Decision{Epoch: g.Epoch, Master: g.Master, SetEpoch: g.SetEpoch, InSync: slices.Clone(g.InSync)}
	d.Quorum, d.Size, d.Shrinks = g.Quorum, g.Size, g.Shrinks
	if n := len(w.decisions); n == 0 || d.NewerThan(&w.decisions[n-1]) || d.Master != w.decisions[n-1].Master {
		w.decisions = append(w.decisions, d)
		w.log("controller: epoch %d, master %d, in-sync set %v (%d), quorum %d", d.Epoch, d.Master, d.InSync, d.SetEpoch, d.Quorum)
	}
}

// acts reports whether a broker is master of its epoch.
func (b *broker) acts() bool {
	return b.running && b.replica != nil && b.replica.Role() == replication.RoleMaster && !b.changed
}

// connected reports whether the stream of a follower works.
func (b *broker) connected() bool {
	s := b.stream
	return b.running && s != nil && s.master.acts() && s.master.run == s.run && s.master.replica.Epoch() == s.epoch
}

// checkMaster checks that the master of the newest epoch has everything that was acknowledged.
func (w *world) checkMaster(b *broker) {
	if !b.acts() || w.lossy || b.replica.Epoch() != w.group().Epoch {
		return
	}
	if len(b.log) < len(w.committed) {
		w.violated("master %d of epoch %d has %d records, but %d are acknowledged", b.name, b.replica.Epoch(), len(b.log), len(w.committed))
	}
	for i, r := range w.committed {
		if b.log[i] != r {
			w.violated("master %d of epoch %d has record %v at %d, acknowledged was %v", b.name, b.replica.Epoch(), b.log[i], i, r)
		}
	}
}

// checkLogs checks that the same epoch and offset mean the same record in all logs.
func (w *world) checkLogs() {
	for i, a := range w.brokers {
		for _, b := range w.brokers[i+1:] {
			for at := range min(len(a.log), len(b.log)) {
				if a.log[at].epoch == b.log[at].epoch && a.log[at] != b.log[at] {
					w.violated("brokers %d and %d have different records at %d in epoch %d", a.name, b.name, at, a.log[at].epoch)
				}
			}
		}
	}
}
