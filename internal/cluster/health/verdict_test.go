// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// trial is one group on the servers "1", "2" and so on. Server 1 has the master.
type trial struct {
	Cluster
	now     time.Time
	verdict Verdict
}

var healthy = Report{Measured: true, SyncMillis: 2, SyncFloorMillis: 1, RoundTripMillis: 1, LagMillis: 1, DiskPercent: 20, DiskLimitPercent: 85}

func newTrial(servers int) *trial {
	tr := &trial{now: time.Unix(1000, 0), Groups: [][]Broker{nil}}
	for id := 1; id <= servers; id++ {
		tr.Servers = append(tr.Servers, fmt.Sprint(id))
		tr.Groups[0] = append(tr.Groups[0], Broker{ID: int64(id), Server: fmt.Sprint(id), Master: id == 1, Report: new(healthy)})
	}
	return tr
}

func (tr *trial) report(server int) *Report { return tr.Groups[0][server-1].Report }

// run lets time pass, and returns the impaired servers with their causes.
func (tr *trial) run(d time.Duration) (impaired []string) {
	for end := tr.now.Add(d); tr.now.Before(end); tr.now = tr.now.Add(250 * time.Millisecond) {
		tr.verdict = Judge(tr.verdict, tr.now, tr.Cluster)
	}
	for _, server := range tr.Servers {
		if r := tr.verdict[server]; r.Impaired {
			impaired = append(impaired, server+" "+string(r.Cause))
		}
	}
	return impaired
}

func (tr *trial) expect(t *testing.T, after time.Duration, want ...string) {
	t.Helper()
	if got := tr.run(after); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("impaired after %v: %q, want %q", after, got, want)
	}
}

var faults = map[Cause]func(*Report){
	HungDisk:      func(r *Report) { r.HungMillis, r.SyncMillis = 1500, 1500 },
	NoDescriptors: func(r *Report) { r.NoDescriptors = true },
	FailedWrites:  func(r *Report) { r.Unwritable = true },
	FailedReads:   func(r *Report) { r.FailedReads = 3 },
	LowCPU: func(r *Report) {
		r.HungMillis, r.SyncMillis = 1500, 1500
		r.CPUWaitMillis, r.CPUWaitPeakMillis = 90, 400
	},
	SlowDisk:    func(r *Report) { r.SyncMillis, r.SyncFloorMillis = 210, 200 },
	SlowNetwork: func(r *Report) { r.RoundTripMillis, r.RoundTripFloorMillis = 310, 300 },
	WrongClock:  func(r *Report) { r.ClockOffsetMillis = -3600_000 },
	FullDisk:    func(r *Report) { r.DiskPercent = 88 },
}

func TestOnlyAMinorityIsBlamed(t *testing.T) {
	t.Parallel()
	for cause, fault := range faults {
		for _, c := range []struct{ servers, faulty, impaired int }{{1, 1, 0}, {2, 1, 0}, {3, 1, 1}, {3, 2, 0}, {3, 3, 0}, {4, 2, 0}, {5, 2, 2}, {5, 3, 0}} {
			t.Run(fmt.Sprintf("%s at %d of %d", cause, c.faulty, c.servers), func(t *testing.T) {
				tr := newTrial(c.servers)
				var want []string
				for server := 1; server <= c.faulty; server++ {
					fault(tr.report(server))
					want = append(want, fmt.Sprint(server, " ", cause))
				}
				tr.expect(t, time.Second)
				tr.expect(t, 2*time.Second, want[:c.impaired]...)
			})
		}
	}
}

func TestNoBlameWithoutAClearDifference(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(first, second *Report){
		"slower, but fast":      func(a, _ *Report) { a.SyncMillis, a.SyncFloorMillis = 20, 20 },
		"peaks":                 func(a, _ *Report) { a.SyncMillis = 900 },
		"another one has peaks": func(a, b *Report) { faults[SlowDisk](a); b.SyncMillis = 60 },
		"an older release":      func(a, b *Report) { faults[SlowDisk](a); *b = Report{} },
		"disks fill together":   func(a, b *Report) { a.DiskPercent, b.DiskPercent = 86, 84 },
		"disks explain the lag": func(a, b *Report) { a.LagMillis, a.LagFloorMillis, b.SyncMillis = 900, 800, 400 },
		"both followers lag":    func(a, _ *Report) { a.LagMillis, a.SlowestFollower, a.SlowestLagFloorMillis = 200, 3, 400 },
	} {
		t.Run(name, func(t *testing.T) {
			tr := newTrial(3)
			change(tr.report(1), tr.report(2))
			tr.expect(t, time.Minute)
		})
	}
}

func TestLag(t *testing.T) {
	t.Parallel()
	tr := newTrial(3)
	master := tr.report(1)
	master.SlowestFollower, master.SlowestLagFloorMillis = 3, 2000
	tr.expect(t, 3*time.Second, "3 slow_follower")
	master.LagMillis, master.LagFloorMillis = 2000, 1800
	tr.expect(t, 3*time.Second, "1 slow_master")
	// The followers of the next master lag, too, so the load is the cause.
	tr.Groups[0][0].Master, tr.Groups[0][1].Master = false, true
	*tr.report(2), *master = *master, healthy
	tr.expect(t, time.Minute)
	tr.expect(t, time.Hour)
}

func TestProbationGrowsAndIsForgotten(t *testing.T) {
	t.Parallel()
	tr := newTrial(3)
	relapse := func(probation time.Duration) {
		t.Helper()
		faults[SlowDisk](tr.report(2))
		tr.expect(t, time.Minute, "2 slow_disk")
		*tr.report(2) = healthy
		tr.expect(t, probation-time.Second, "2 slow_disk")
		tr.expect(t, 2*time.Second)
	}
	relapse(10 * time.Second)
	relapse(20 * time.Second)
	relapse(40 * time.Second)
	tr.expect(t, time.Hour)
	relapse(10 * time.Second)
}

func TestSlowLinkHasALongerProbation(t *testing.T) {
	t.Parallel()
	tr := newTrial(3)
	for _, probation := range []time.Duration{30 * time.Second, time.Minute} {
		tr.report(1).LagMillis, tr.report(1).LagFloorMillis = 2000, 1800
		tr.expect(t, 3*time.Second, "1 slow_master")
		*tr.report(1) = healthy
		tr.expect(t, probation-time.Second, "1 slow_master")
		tr.expect(t, 2*time.Second)
	}
}

func TestProbationWaitsForReports(t *testing.T) {
	t.Parallel()
	tr := newTrial(3)
	faults[NoDescriptors](tr.report(3))
	tr.expect(t, 3*time.Second, "3 no_file_descriptors")
	tr.Groups[0] = tr.Groups[0][:2]
	tr.expect(t, time.Minute, "3 no_file_descriptors")
}

func TestRandomFaultsNeverImpairAMajority(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	for servers := 1; servers <= 6; servers++ {
		tr := newTrial(servers)
		for range 300 {
			r := tr.report(1 + rng.IntN(servers))
			*r = healthy
			if fault := faults[causes[rng.IntN(len(causes))]]; fault != nil {
				fault(r)
			}
			if impaired := tr.run(time.Duration(rng.IntN(5000)) * time.Millisecond); 2*len(impaired) >= servers {
				t.Fatalf("impaired of %d servers: %q", servers, impaired)
			}
		}
	}
}
