// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

import (
	"slices"
	"testing"
	"time"
)

// A lagging follower has this effect on the report of its master.
func followerLags(master *Report, id, millis int64) {
	master.SlowestFollower = id
	master.SlowestLagFloorMillis = millis
}

func allFollowersLag(master *Report, millis int64) {
	master.LagMillis = millis
	master.LagFloorMillis = millis
}

func TestSymptomNeedsEachOfItsConditions(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		situation string
		servers   int
		change    func(first, second *Report)
		server    string
		want      Cause
	}{
		{"the slower disk of two", 2, func(a, _ *Report) { faults[SlowDisk](a) }, "1", SlowDisk},
		{"two slow disks of two", 2, func(a, b *Report) {
			faults[SlowDisk](a)
			faults[SlowDisk](b)
		}, "1", ""},
		{"a hung disk beside a slow one", 3, func(a, b *Report) {
			faults[HungDisk](a)
			b.SyncMillis = 1000
		}, "1", ""},
		{"a longer way, but a short one", 3, func(a, _ *Report) { a.RoundTripFloorMillis = 149 }, "1", ""},
		{"a long way for two", 3, func(a, b *Report) {
			faults[SlowNetwork](a)
			faults[SlowNetwork](b)
		}, "1", ""},
		{"a follower lags", 3, func(a, _ *Report) { followerLags(a, 2, 250) }, "2", SlowFollower},
		{"a follower lags a little", 3, func(a, _ *Report) { followerLags(a, 2, 249) }, "2", ""},
		{"a follower lags because its disk is full", 3, func(a, b *Report) {
			followerLags(a, 2, 2000)
			b.Unwritable = true
			b.DiskPercent = 85
		}, "2", ""},
		{"all followers lag", 3, func(a, _ *Report) { allFollowersLag(a, 500) }, "1", SlowMaster},
		{"all followers lag a little", 3, func(a, _ *Report) { allFollowersLag(a, 499) }, "1", ""},
		{"the only follower lags", 2, func(a, _ *Report) { allFollowersLag(a, 2000) }, "1", ""},
		{"a former master reports lag", 3, func(_, b *Report) { allFollowersLag(b, 2000) }, "2", ""},
		{"followers lag because they cannot write", 3, func(a, b *Report) {
			allFollowersLag(a, 2000)
			b.Unwritable = true
		}, "1", ""},
	} {
		tr := newTrial(row.servers)
		row.change(tr.report(1), tr.report(2))
		tr.run(5 * time.Second)
		if got := tr.verdict[row.server].Cause; got != row.want {
			t.Errorf("%s: server %s has the symptom %q, want %q", row.situation, row.server, got, row.want)
		}
	}
}

func TestWhatFollowsFromARecord(t *testing.T) {
	t.Parallel()
	disabling := []Cause{HungDisk, NoDescriptors, FailedWrites, FailedReads}
	slowing := []Cause{HungDisk, LowCPU, SlowDisk, SlowNetwork, SlowFollower}
	for _, cause := range causes {
		for _, impaired := range []bool{false, true} {
			for _, acute := range []bool{false, true} {
				r := Record{Impaired: impaired, Acute: acute, Cause: cause}
				got := []bool{r.Disabled(), r.Slows(), r.OnProbation()}
				want := []bool{
					acute && slices.Contains(disabling, cause),
					impaired && slices.Contains(slowing, cause),
					impaired && !acute,
				}
				if !slices.Equal(got, want) {
					t.Errorf("%s, impaired %t, acute %t: disabled, slows and on probation are %v", cause, impaired, acute, got)
				}
			}
		}
	}
}

func TestProbationBeginsWhenTheServerReportsAgain(t *testing.T) {
	t.Parallel()
	tr := newTrial(3)
	faults[NoDescriptors](tr.report(3))
	tr.expect(t, 3*time.Second, "3 no_file_descriptors")
	*tr.report(3) = healthy
	all := tr.Groups[0]
	tr.Groups[0] = all[:2]
	tr.run(time.Minute)
	if tr.verdict["3"].OnProbation() {
		t.Error("a server that sends no reports is on probation")
	}
	tr.Groups[0] = all
	tr.expect(t, 9*time.Second, "3 no_file_descriptors")
	tr.expect(t, 2*time.Second)
}

func TestOnlyAHungDiskIsBlamedAfterASecond(t *testing.T) {
	t.Parallel()
	for cause, fault := range faults {
		tr := newTrial(3)
		fault(tr.report(1))
		if blamed := len(tr.run(2*time.Second)) > 0; blamed != (cause == HungDisk) {
			t.Errorf("%s: blamed after two seconds is %t", cause, blamed)
		}
	}
}

func TestWhichOfTwoFaultyServersIsBlamed(t *testing.T) {
	t.Parallel()
	tr := newTrial(3)
	faults[WrongClock](tr.report(1))
	tr.expect(t, 3*time.Second, "1 wrong_clock")
	faults[FailedReads](tr.report(3))
	for range 20 { // the order of a map must not decide
		tr.expect(t, 3*time.Second, "3 failed_reads")
	}
}

func TestServerHasTheWorstSymptomOfItsBrokers(t *testing.T) {
	t.Parallel()
	tr := newTrial(3)
	faults[FailedReads](tr.report(2))
	tr.Groups = append(tr.Groups, newTrial(3).Groups[0])
	tr.expect(t, 3*time.Second, "2 failed_reads")
}

func TestSlowLinkOfAFollowerHasALongerProbation(t *testing.T) {
	t.Parallel()
	for cause, fault := range map[string]func(*trial){
		"2 slow_network":  func(tr *trial) { faults[SlowNetwork](tr.report(2)) },
		"2 slow_follower": func(tr *trial) { followerLags(tr.report(1), 2, 2000) },
	} {
		tr := newTrial(3)
		fault(tr)
		tr.expect(t, 3*time.Second, cause)
		*tr.report(1), *tr.report(2) = healthy, healthy
		tr.expect(t, 29*time.Second, cause)
		tr.expect(t, 2*time.Second)
	}
}
