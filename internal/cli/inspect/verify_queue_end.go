// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// checkOrphans checks the units up to n that have no record in the log.
func (v *verifier) checkOrphans(c *queueCheck, n int64) error {
	for at := max(c.next, c.q.First()); at < min(n, c.q.capacityEnd()); at++ {
		u, err := c.unit(at, v.blockUnits())
		if err != nil {
			return err
		}
		if err := v.checkOrphan(c, at, u); err != nil {
			return err
		}
	}
	return nil
}

// checkOrphan checks a unit without a record in the log. It is valid if it is a filler or if its message is deleted.
func (v *verifier) checkOrphan(c *queueCheck, n int64, u consumequeue.Unit) error {
	switch {
	case u.Filler() || c.q.Layout.Valid(u) && u.PhysicalOffset < v.log.Min():
		return nil
	case !everWritten(u):
		c.addFault(unitFault{faultGap, n, n + 1, math.MaxInt64, ""})
		return nil
	case !c.q.Layout.Valid(u):
		c.addFault(unitFault{faultOrphan, n, n + 1, math.MaxInt64, invalid(c.q, u)})
		return nil
	case v.isDamaged(u.PhysicalOffset):
		c.addFault(unitFault{faultDamagedLog, n, n + 1, u.PhysicalOffset, ""})
		return nil
	}
	what := fmt.Sprintf("it points at %d", u.PhysicalOffset)
	if c.lookups++; c.lookups <= maxLookups {
		var r message.Record
		var err error
		v.record, err = v.log.Record(u.PhysicalOffset, &r, v.record)
		switch {
		case err == nil:
			what += ", which is " + describe(&r)
		case isNoRecord(err):
			what += ": " + strings.TrimPrefix(err.Error(), errNoRecord.Error()+": ")
		default:
			return err
		}
	}
	c.addFault(unitFault{faultOrphan, n, n + 1, u.PhysicalOffset, what})
	return nil
}

// endQueues checks the ends of all queues and adds the findings about queues.
func (v *verifier) endQueues() error {
	slices.SortFunc(v.all, func(a, b *queueCheck) int {
		return cmp.Or(cmp.Compare(a.q.Layout, b.q.Layout), strings.Compare(a.q.Topic, b.q.Topic), cmp.Compare(a.q.ID, b.q.ID))
	})
	var queues int64
	for _, c := range v.all {
		if err := v.endQueue(c); err != nil {
			return err
		}
		if c.end > c.q.First() {
			queues++
			v.r.Units += c.end - c.q.First()
		}
	}
	complete := v.mark != nil && !v.crashed && queues == v.mark.Queues && v.r.Units == v.mark.Units
	from := v.scanFrom()
	for _, c := range v.all {
		// A queue without a directory was deleted if its topic does not exist, or if the number of queues in the
		// checkpoint is right without it.
		if !c.present && (complete || v.unknown(c.q.Topic)) {
			v.r.Deleted += c.records
			continue
		}
		v.reportFaults(c, from)
		v.r.rebuild.queues = append(v.r.rebuild.queues, queueNeed{c.q, c.broken, c.hasRecords})
	}
	v.reportRepaired()
	v.lostEnd()
	if v.mark != nil && !v.crashed && !complete {
		v.reportCounts(queues)
	}
	v.reportUnknownTopics()
	return nil
}

// endQueue checks the units after that of the last record.
func (v *verifier) endQueue(c *queueCheck) error {
	return c.q.Walk(v.ctx, c.next, math.MaxInt64, func(u *Units) error {
		switch u.Kind {
		case UnusedUnits, MissingUnits: // queueFiles reports missing files
			return nil
		case DamagedUnits:
			c.addFault(unitFault{faultGap, u.First, u.First + u.Count, math.MaxInt64, u.Reason})
		case OneUnit:
			if err := v.checkOrphan(c, u.First, u.Unit); err != nil {
				return err
			}
		}
		c.end = max(c.end, u.First+u.Count)
		return nil
	})
}

// scanFrom returns the physical offset from which the next start adds records to the queues again.
func (v *verifier) scanFrom() int64 {
	switch {
	case v.mark != nil:
		return v.mark.Dispatched
	case len(v.starts) == 0 || v.checkpoint == nil:
		return v.log.Min()
	}
	plain := v.checkpoint.Java
	for _, s := range slices.Backward(v.starts) {
		switch {
		case !v.crashed && s.start <= v.maxReferenced:
			return s.start
		case v.crashed && plain.QueuePhysical > 0 && s.start <= plain.QueuePhysical:
			return s.start
		case v.crashed && plain.QueuePhysical == 0 && s.storeTime <= min(plain.LogTime, plain.QueueTime)-3000:
			return s.start
		}
	}
	return v.log.Min()
}

// reportCounts adds a finding for wrong numbers of queues or units in the checkpoint.
func (v *verifier) reportCounts(queues int64) {
	m, units := v.mark, v.r.Units
	f := Finding{Severity: Note, Part: PartCheckpoint, File: v.o.Store.path(checkpointName), Offset: m.Offset,
		What:   fmt.Sprintf("it counts %d queues with %d units, but there are %d with %d", m.Queues, m.Units, queues, units),
		Remedy: "the next start rebuilds missing parts from the log"}
	if !v.r.rebuild.any && units < m.Units {
		f.Severity = Damaged
		f.What += "; all queues with messages in the log are complete, so queues whose messages have expired are missing"
		f.Remedy = "restore their directories from a backup; otherwise their offsets start at 0 again"
	}
	v.add(f)
}

// readTopics reads the settings of the topics.
func (v *verifier) readTopics() {
	v.batch = make(map[string]bool)
	v.r.rebuild.batch = v.batch
	s, err := ReadState(filepath.Join(v.o.Store.path(configName), "topics.json"))
	if err == nil {
		err = s.Err
	}
	if err != nil {
		v.r.rebuild.topicFault = err
		return
	}
	v.topics, v.r.rebuild.since = make(map[string]bool), make(map[string]int64)
	for name, entry := range below(s.Table, tables["topics.json"]) {
		v.topics[name] = true
		if topic, ok := entry.(Table); ok {
			attributes, _ := topic["attributes"].(Table)
			v.batch[name] = textOf(attributes, "queue.type") == "BatchCQ"
			v.r.rebuild.since[name] = number(topic, "createdAtLogOffset")
		}
	}
	v.r.rebuild.topics = v.topics
}

// unknown reports whether a topic does not exist. It returns false if the topics cannot be read.
func (v *verifier) unknown(topic string) bool {
	return v.topics != nil && !v.topics[topic] && !protocol.IsSystemTopic(topic)
}

// reportUnknownTopics adds notes for queues of topics that do not exist.
func (v *verifier) reportUnknownTopics() {
	for _, c := range v.all {
		if c.present && v.unknown(c.q.Topic) && !protocol.IsLMQ(c.q.Topic) {
			v.addQueueFinding(c, Note, c.q.Dir, 0, c.q.First(), "the topic does not exist in topics.json")
		}
	}
}

func timeOf(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02 15:04:05.000") }
