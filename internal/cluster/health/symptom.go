// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Report is what a broker has measured.
type Report = protocol.HealthReport

// Cause is a kind of symptom. The texts appear in metrics and in JSON.
type Cause string

// Causes, with the unit of Symptom.Value.
const (
	HungDisk      Cause = "hung_disk"           // ms
	NoDescriptors Cause = "no_file_descriptors" // always 1
	FailedWrites  Cause = "failed_writes"       // always 1
	FailedReads   Cause = "failed_reads"        // per second
	LowCPU        Cause = "low_cpu"             // ms per wait for a processor
	SlowDisk      Cause = "slow_disk"           // ms per sync
	SlowNetwork   Cause = "slow_network"        // ms per round trip
	SlowFollower  Cause = "slow_follower"       // ms of lag
	SlowMaster    Cause = "slow_master"         // ms of lag of its fastest follower
	WrongClock    Cause = "wrong_clock"         // ms ahead
	FullDisk      Cause = "full_disk"           // percent
)

// causes has the most severe cause first.
var causes = []Cause{HungDisk, NoDescriptors, FailedWrites, FailedReads, LowCPU, SlowDisk, SlowNetwork, SlowFollower, SlowMaster, WrongClock, FullDisk}

// severity is higher for worse causes, and 0 for none.
func (c Cause) severity() int {
	if c == "" {
		return 0
	}
	return len(causes) - slices.Index(causes, c)
}

// disables reports whether a broker with this cause cannot serve as master at all.
func (c Cause) disables() bool { return c.severity() >= FailedReads.severity() }

// slows reports whether messages wait for a follower with this cause.
func (c Cause) slows() bool {
	return c == HungDisk || c == LowCPU || c == SlowDisk || c == SlowNetwork || c == SlowFollower
}

// isTime reports whether the value of this symptom is a measured duration, which a lack of CPU prolongs.
func (c Cause) isTime() bool { return c == HungDisk || c == SlowDisk || c.ofLink() }

// ofLink reports whether a link with too little bandwidth can have this symptom.
func (c Cause) ofLink() bool { return c == SlowNetwork || c == SlowFollower || c == SlowMaster }

// patience returns how long a symptom must last. Brokers measure once per second, so they notice a common fault up to a second apart.
func (c Cause) patience() time.Duration {
	if c == HungDisk { // it is measured for each heartbeat
		return time.Second
	}
	return 2500 * time.Millisecond
}

// Symptom is a cause with its measured value. The zero value means none.
type Symptom struct {
	Cause Cause
	Value int64
}

// A time is a symptom if it reaches its limit, and is slowFactor times that of the other brokers.
const (
	slowFactor = 5

	slowSyncMillis      = 25
	slowRoundTripMillis = 150 // more than between the regions of a continent
	slowFollowerMillis  = 250
	slowMasterMillis    = 500
)

// roomMarginPercent is how far a disk must be below its limit to count as having room. Disks of equal size reach their limits at about the
// same time, and masters must not go round then.
const roomMarginPercent = 3

// LacksRoom reports whether the disk of a broker is so full that it would remove messages early, or refuse them.
func LacksRoom(r *Report) bool { return r.DiskPercent > r.DiskLimitPercent }

// HasRoom reports whether the disk of a broker is known to be well below that level.
func HasRoom(r *Report) bool { return r.DiskPercent <= r.DiskLimitPercent-roomMarginPercent }

// Broker is a running broker with its last report.
type Broker struct {
	ID     int64
	Server string
	Master bool
	*Report
}

// symptomOf returns the most severe symptom of a broker. group has all running brokers of its group, including b.
//
// Durations, such as those of disk syncs and network round trips, are compared only within the broker group, because
// its brokers write the same log. High load slows all of them alike, so it makes none of them look faulty.
func symptomOf(b Broker, group []Broker) Symptom {
	s := apparentSymptom(b, group)
	if s.Cause.isTime() && LacksCPU(b.Report) && s.Value <= cpuWaitsPerSymptom*b.CPUWaitPeakMillis {
		return Symptom{LowCPU, b.CPUWaitMillis}
	}
	return s
}

// apparentSymptom is like symptomOf, but does not consider that the broker may lack CPU.
func apparentSymptom(b Broker, group []Broker) Symptom {
	// others reports whether a condition holds for a majority of the group without counting b, or for the other broker of two.
	others := func(holds func(*Report) bool) bool {
		n := 0
		for _, other := range group {
			if other.ID != b.ID && holds(other.Report) {
				n++
			}
		}
		return n > len(group)/2 || n == 1 && len(group) == 2
	}
	faster := func(millis, than int64) bool { return millis > 0 && millis <= than/slowFactor }
	master := &Report{}
	if i := slices.IndexFunc(group, func(other Broker) bool { return other.Master }); i >= 0 {
		master = group[i].Report
	}
	switch {
	case b.HungMillis > 0 && others(func(r *Report) bool { return faster(max(r.SyncMillis, 1), b.HungMillis) }): // they may have nothing to sync
		return Symptom{HungDisk, b.HungMillis}
	case b.NoDescriptors:
		return Symptom{NoDescriptors, 1}
	case b.Unwritable && HasRoom(b.Report):
		return Symptom{FailedWrites, 1}
	case b.FailedReads > 0:
		return Symptom{FailedReads, b.FailedReads}
	// An overloaded machine is slow only at times, but a faulty machine is slow even in its best measurement. So
	// compare the broker's shortest recent duration (its floor) with the mean durations of the other brokers.
	case b.SyncFloorMillis >= slowSyncMillis && others(func(r *Report) bool { return faster(r.SyncMillis, b.SyncFloorMillis) }):
		return Symptom{SlowDisk, b.SyncMillis}
	case b.RoundTripFloorMillis >= slowRoundTripMillis && others(func(r *Report) bool { return faster(r.RoundTripMillis, b.RoundTripFloorMillis) }):
		return Symptom{SlowNetwork, b.RoundTripMillis}
	case master.SlowestFollower == b.ID && master.SlowestLagFloorMillis >= slowFollowerMillis && !b.Unwritable &&
		faster(max(master.LagMillis, master.SyncMillis), master.SlowestLagFloorMillis):
		return Symptom{SlowFollower, master.SlowestLagFloorMillis}
	case b.Master && len(group) > 2 && b.LagFloorMillis >= slowMasterMillis && // with one follower, either side may be the cause
		others(func(r *Report) bool { return !r.Unwritable && faster(r.SyncMillis+r.RoundTripMillis, b.LagFloorMillis) }):
		// The followers of this master lag. The usual cause is a slow network link at the master's server.
		return Symptom{SlowMaster, b.LagMillis}
	case b.ClockOffsetMillis != 0:
		return Symptom{WrongClock, b.ClockOffsetMillis}
	case LacksRoom(b.Report) && others(HasRoom):
		return Symptom{FullDisk, b.DiskPercent}
	}
	return Symptom{}
}
