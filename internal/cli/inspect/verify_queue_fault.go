// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"fmt"
	"math"
)

// unitFault is a fault of one unit or of several adjacent units.
type unitFault struct {
	kind     faultKind
	from, to int64 // numbers of the units; in simple queues these are queue offsets
	physical int64 // physical offset of the first record, or the one in the first unit; math.MaxInt64: unknown
	what     string
}

type faultKind uint8

const (
	faultMismatch   faultKind = iota // the unit does not match its record
	faultUnwritten                   // the unit of a record was never written
	faultMissing                     // the files of the queue do not contain the unit of a record
	faultOrphan                      // the unit has no record in the log, but points into the log
	faultGap                         // the unit was never written and has no record, but other units follow
	faultDamagedLog                  // the unit points into a damaged part of the log
)

// maxFaults limits the number of stored faults of a queue.
const maxFaults = 64

// addFault adds a fault, or extends the previous one if it is of the same kind and adjacent.
func (c *queueCheck) addFault(f unitFault) {
	if n := len(c.faults); n > 0 {
		if last := &c.faults[n-1]; last.kind == f.kind && last.to == f.from {
			last.to = f.to
			return
		}
	}
	if len(c.faults) >= maxFaults {
		c.omitted++
		return
	}
	c.faults = append(c.faults, f)
}

// dropFaults removes the faults of units from n on.
func (c *queueCheck) dropFaults(n int64) {
	kept := c.faults[:0]
	for _, f := range c.faults {
		if f.from >= n {
			continue
		}
		f.to = min(f.to, n)
		kept = append(kept, f)
	}
	c.faults = kept
	if n == 0 {
		c.omitted = 0
	}
}

// Remedies for derived findings.
const (
	remedyRebuild = "goddard verify --rebuild"
	remedyStart   = "the next start repairs it"
)

// repairedByStart reports whether the next start repairs a fault. After a clean stop, it only adds the units of the
// records that were not confirmed yet, which is usual at a replica. After a crash:
//   - If the checkpoint has a valid mark, the start replaces all units of records after it.
//   - Otherwise, the queue ends at the first invalid unit in its last files. The start removes units that point past the end
//     of the log, and adds missing units.
func (v *verifier) repairedByStart(c *queueCheck, f *unitFault, from int64) bool {
	none := f.kind == faultUnwritten || f.kind == faultGap || f.kind == faultOrphan && f.physical == math.MaxInt64
	switch {
	case f.kind == faultDamagedLog:
		return true // nothing to repair
	case !v.crashed:
		absent := f.kind == faultMissing || f.kind == faultUnwritten
		return absent && v.mark != nil && f.physical >= from && f.physical < v.r.LogEnd
	case v.mark != nil && f.physical == math.MaxInt64:
		return f.from >= c.durable
	case v.mark != nil:
		return f.physical >= from
	case none:
		return f.from >= c.firstScanned()
	}
	return f.from >= c.end && f.physical >= from || v.pointsPastEnd(f)
}

// firstScanned returns the number of the first unit that a start without a mark checks: the first of the last three files.
func (c *queueCheck) firstScanned() int64 {
	if n := len(c.q.Files); n > 3 {
		return c.q.Files[n-3].Start / c.q.UnitBytes()
	}
	return 0
}

// pointsPastEnd reports whether units point past the end of the log.
func (v *verifier) pointsPastEnd(f *unitFault) bool {
	return f.kind == faultOrphan && f.physical != math.MaxInt64 && f.physical >= v.r.LogEnd
}

// reportFaults adds the findings about a queue. from is the result of scanFrom.
func (v *verifier) reportFaults(c *queueCheck, from int64) {
	reported := int64(0)
	for i := range c.faults {
		f := &c.faults[i]
		severity := Derived
		switch {
		case v.repairedByStart(c, f, from) && f.kind != faultDamagedLog:
			v.repaired[f.kind].add(v, c, f)
			continue
		case f.kind == faultDamagedLog:
			severity = Note
		case v.pointsPastEnd(f) && f.physical < v.log.End():
			v.pastEnd.add(v, c, f) // reported as a fault of the log
			continue
		}
		v.addFaultFinding(c, severity, f)
	}
	for i := range c.faults {
		if f := &c.faults[i]; f.kind <= faultMissing {
			reported += f.to - f.from
		}
	}
	if c.omitted > 0 {
		path, at := c.q.position(c.q.First())
		v.addQueueFinding(c, Derived, path, at, c.q.First(), fmt.Sprintf("%d more faults", c.omitted))
		return
	}
	v.r.Deleted += c.records - c.matched - reported // messages of the topic before it was created again
}

// repairedFaults combines the faults of one kind in all queues that the next start repairs. After a crash under load nearly
// every queue lacks its newest messages.
type repairedFaults struct {
	first  Finding
	queues int
	units  int64
	last   *queueCheck
}

func (h *repairedFaults) add(v *verifier, c *queueCheck, f *unitFault) {
	if h.queues == 0 {
		path, at := c.q.position(f.from)
		h.first = v.queueFinding(c, Note, path, at, f.from, v.describeFault(c, f))
		h.first.Remedy, h.first.Physical = remedyStart, new(f.physical)
	}
	if h.last != c {
		h.last = c
		h.queues++
	}
	h.units += f.to - f.from
}

// reportRepaired adds a note for each kind of fault that the next start repairs.
func (v *verifier) reportRepaired() {
	for i := range v.repaired {
		h := &v.repaired[i]
		if h.queues == 0 {
			continue
		}
		if h.first.Count = h.units; h.queues > 1 {
			h.first.Count = 0
			h.first.What += fmt.Sprintf("; this affects %d queues with %d units in total", h.queues, h.units)
		}
		v.add(h.first)
	}
}

// describeFault returns the description of a fault.
func (v *verifier) describeFault(c *queueCheck, f *unitFault) string {
	const has = "but the log contains "
	these := "these messages"
	if f.to-f.from == 1 {
		these = "this message"
	}
	switch {
	case !c.present:
		return "the queue has no directory, " + has + these
	case f.kind == faultMissing && f.from < c.q.First():
		return "the queue starts later, " + has + these
	case f.kind == faultMissing && f.from < c.end:
		return "the queue has no entries for them, " + has + these
	case f.kind == faultMissing, f.kind == faultUnwritten && f.from >= c.end:
		return "the queue ends before, " + has + these
	case f.kind == faultUnwritten:
		return "nothing was written here, " + has + these
	case f.kind == faultGap && f.what == "":
		return "nothing was written here, although other entries follow; the log has no such messages either"
	case f.kind == faultGap:
		return "invalid entries: " + f.what
	case f.kind == faultDamagedLog:
		return "it points into a damaged part of the log"
	case v.pointsPastEnd(f):
		return fmt.Sprintf("past the end of the log at %d: %s", v.r.LogEnd, f.what)
	case f.kind == faultOrphan:
		return "wrong message: " + f.what
	}
	return f.what
}

func (v *verifier) addFaultFinding(c *queueCheck, s Severity, f *unitFault) {
	path, at := c.q.position(f.from)
	finding := v.queueFinding(c, s, path, at, f.from, v.describeFault(c, f))
	finding.Count = f.to - f.from
	if f.physical != math.MaxInt64 {
		finding.Physical = new(f.physical)
	}
	switch {
	case f.kind == faultDamagedLog:
		finding.Remedy = "none; consumers skip it"
	case f.kind == faultGap:
		finding.Remedy += "; consumers then skip it"
	}
	v.add(finding)
}

// queueFinding returns a finding about unit n. If it is derived, the queue must be rebuilt.
func (v *verifier) queueFinding(c *queueCheck, s Severity, path string, at, n int64, what string) Finding {
	f := Finding{Severity: s, Part: PartQueue, File: path, Offset: at, What: what, Topic: c.q.Topic, Queue: new(c.q.ID)}
	if !c.q.Batch() {
		f.QueueOffset = new(n)
	}
	if s == Derived {
		f.Remedy = remedyRebuild
		c.broken, v.r.rebuild.any = true, true
	}
	return f
}

func (v *verifier) addQueueFinding(c *queueCheck, s Severity, path string, at, n int64, what string) {
	v.add(v.queueFinding(c, s, path, at, n, what))
}
