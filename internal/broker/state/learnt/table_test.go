// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package learnt_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// broker has a second table of a master, which writes to its own directory.
type broker struct {
	*brokerparts.Parts
	*learnt.Table
	component *state.Component
	format    *dataformat.Gate
	term      *statelog.Term

	mu      sync.Mutex
	records []byte
}

func run(t *testing.T, situation string, test func(b *broker)) {
	brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
		format, err := dataformat.Open(dataformat.Options{FS: p.Disk, Root: "/other"})
		p.Must(err)
		format.Finish(dataformat.V10)
		b := &broker{Parts: p, format: format}
		b.term = testterm.New(p.T, format, func(_ *statelog.Kind, change []byte) error {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.records = append(b.records, change...)
			return nil
		}).Term
		b.open()
		test(b)
	})
}

func (b *broker) open() {
	b.Table = learnt.Open(statemap.Deps{Logger: b.Logger, FS: b.Disk, Dir: "/data", Term: b.term}, b.State)
	all := b.State.Probe().Components()
	b.component = all[len(all)-1]
}

// recorded returns what the log has got since the last call.
func (b *broker) recorded() string {
	b.Pass(2 * time.Second)
	b.mu.Lock()
	defer b.mu.Unlock()
	records := string(b.records)
	b.records = nil
	return records
}

func fact(topic, group, name string) learnt.Key {
	return learnt.Key{Kind: learnt.Abandoned, Topic: topic, Group: group, Name: name}
}

func TestFactsWaitForTheEndOfTheUpgrade(t *testing.T) {
	t.Parallel()
	run(t, "a fact is older", func(b *broker) {
		key := fact("orders", "billing", "a@1")
		b.Go(b.component.Run)
		b.Set(key, "7")
		b.Must(b.Sync())
		_, err := b.Disk.Stat("/data/learnt.json")
		b.Want("file and records", fmt.Sprint(err == nil, b.recorded() != ""), "false false")

		b.format.Finish(dataformat.V11)
		b.Want("it is recorded", strings.Contains(b.recorded(), "abandoned@orders@billing@a@1"), "true")
		b.open()
		b.Want("the facts after a restart", b.Of(learnt.Abandoned), fmt.Sprint(map[learnt.Key]string{key: "7"}))
	})
}

func TestChangesBehindAFenceAreRecordedLater(t *testing.T) {
	t.Parallel()
	run(t, "a fact ends", func(b *broker) {
		b.format.Finish(dataformat.V11)
		b.Set(fact("orders", "billing", ""), "")
		b.Must(b.Sync())
		b.recorded()
		b.term.Fence(protocol.Errorf(protocol.ServiceNotAvailable, "fenced"))
		b.Delete(fact("orders", "billing", ""))
		b.Want("Sync fails", b.Sync() != nil, "true")
		b.Want("the records", b.recorded(), "")

		b.term.Fence(nil)
		b.Must(b.Sync())
		b.Want("the end is recorded", strings.Contains(b.recorded(), "removed"), "true")
	})
}

func TestDeletionsRemoveOnlyTheirFacts(t *testing.T) {
	t.Parallel()
	run(t, "a topic and a group have the same name", func(b *broker) {
		for _, key := range []learnt.Key{fact("a", "b", ""), fact("b", "a", "@a@"), fact("ab", "", "b"), fact("", "b", "")} {
			b.Set(key, "")
		}
		b.component.RemoveTopic("a")
		b.component.RemoveGroup("b", false)
		b.Want("the facts", b.Of(learnt.Abandoned), fmt.Sprint(map[learnt.Key]string{fact("b", "a", "@a@"): "", fact("ab", "", "b"): ""}))
	})
}
