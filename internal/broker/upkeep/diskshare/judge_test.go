// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diskshare

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/reclaim"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// percent is a hundredth of the disk in these tests.
const percent = 6000

func diskAt(used int64) vfs.Usage {
	return vfs.Usage{Total: 100 * percent, Free: (100 - used) * percent, Available: (100 - used) * percent}
}

func firmOf(topic string, n int64) Backlog     { return Backlog{Topic: topic, Firm: n * percent} }
func optionalOf(topic string, n int64) Backlog { return Backlog{Topic: topic, Optional: n * percent} }

func endlessOf(topic string, n int64) Backlog {
	return Backlog{Topic: topic, Firm: n * percent, Endless: true}
}

func spareOf(topic string, n int64) Backlog { return Backlog{Topic: topic, Spare: n * percent} }

func claim(bytes int64, backlogs ...Backlog) Claim {
	return Claim{Disk: diskAt(0), Bytes: bytes * percent, Backlogs: backlogs}
}

func TestJudge(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		what     string
		used     int64
		refusing bool
		claims   []Claim
		cap      int64 // in percent; 0: unlimited
		refused  map[string]int64
	}{
		{what: "the sum of small backlogs is no topic", used: 85, claims: []Claim{claim(85, firmOf("a", 40), firmOf("", 40))}, refused: map[string]int64{"a": 40}},
		{what: "a backlog below the limit", used: 85, claims: []Claim{claim(85, firmOf("a", 74))}},
		{
			what: "a large backlog beside small ones", used: 85,
			claims:  []Claim{claim(85, firmOf("a", 70), firmOf("b", 2), firmOf("c", 3), optionalOf("d", 4))},
			refused: map[string]int64{"a": 70},
		},
		{
			what: "several large backlogs", used: 85, claims: []Claim{claim(85, firmOf("a", 40), firmOf("b", 30), firmOf("c", 4), firmOf("d", 2))},
			refused: map[string]int64{"a": 40, "b": 30, "c": 4},
		},
		{
			what: "one topic at three brokers", used: 84,
			claims:  []Claim{claim(28, firmOf("a", 25)), claim(28, firmOf("a", 25)), claim(28, firmOf("a", 25), firmOf("b", 1))},
			refused: map[string]int64{"a": 75},
		},
		{what: "sizes above the usage", used: 74, claims: []Claim{claim(74, firmOf("a", 80))}},
		{what: "just below the limit, and refusing", used: 74, refusing: true, claims: []Claim{claim(74, firmOf("a", 74))}, refused: map[string]int64{"a": 74}},
		{what: "well below the limit, and refusing", used: 85, refusing: true, claims: []Claim{claim(85, firmOf("a", 72))}},
		{what: "other data, and room left", used: 80, claims: []Claim{claim(20, firmOf("a", 20))}},
		{what: "other data, and no room left", used: 86, claims: []Claim{claim(26, firmOf("a", 26))}, refused: map[string]int64{"a": 26}},
		{what: "a disk full of other data", used: 95, claims: []Claim{claim(2, firmOf("a", 1), optionalOf("b", 1))}},
		{
			what: "a topic that never expires stops before others lose", used: 85,
			claims:  []Claim{claim(85, endlessOf("a", 32), endlessOf("b", 1), firmOf("c", 10), optionalOf("d", 29))},
			refused: map[string]int64{"a": 32},
		},
		{what: "it has room", used: 85, claims: []Claim{claim(85, endlessOf("a", 40), optionalOf("d", 20))}},
		{what: "nobody can lose for it", used: 85, claims: []Claim{claim(85, endlessOf("a", 70), optionalOf("d", 4))}},
		{what: "spare messages yield to it", used: 85, claims: []Claim{claim(85, endlessOf("a", 40), spareOf("d", 40))}},
		{what: "optional backlogs never refuse", used: 85, claims: []Claim{claim(85, optionalOf("a", 80), optionalOf("b", 5))}, cap: 70},
		{what: "optional backlogs yield", used: 85, claims: []Claim{claim(85, firmOf("a", 50), optionalOf("b", 30), optionalOf("c", 1))}, cap: 24},
		{
			what: "the smallest optional backlogs stay", used: 85,
			claims: []Claim{claim(85, firmOf("a", 74), optionalOf("b", 9), optionalOf("c", 1), optionalOf("", 1))}, cap: 3,
		},
	} {
		v := Judge(c.claims, diskAt(c.used), 90, c.refusing)
		wantCap := c.cap * percent
		if c.cap == 0 {
			wantCap = Unlimited
		}
		inPercent := func(bytes, want int64) bool { return bytes == want*percent }
		if v.OptionalCap != wantCap || !maps.EqualFunc(v.Refused, c.refused, inPercent) {
			t.Errorf("%s: got %+v, want the cap %d and the refusals %v in percent", c.what, v, wantCap, c.refused)
		}
	}
}

func TestSharesOfSpareParts(t *testing.T) {
	t.Parallel()
	unclaimed := func(topic string, n int64) Backlog { return Backlog{Topic: topic, Unclaimed: n * percent} }
	for situation, row := range map[string]struct {
		used     int64
		backlogs []Backlog
		// want has the largest whole percent that is small, and the caps of spare and optional parts. -1 is unlimited.
		want string
	}{
		"there is room":                              {85, []Backlog{spareOf("a", 40), optionalOf("b", 35)}, "39 -1 -1"},
		"the disk is not full":                       {74, []Backlog{spareOf("a", 80), unclaimed("b", 6)}, "5 -1 -1"},
		"optional parts stay then, too":              {74, []Backlog{optionalOf("a", 80)}, "-1 -1 -1"},
		"small ones of another master have no cap":   {85, []Backlog{optionalOf("", 30), optionalOf("a", 20), firmOf("b", 25)}, "-1 -1 -1"},
		"spare parts go first":                       {85, []Backlog{spareOf("a", 40), optionalOf("b", 30), firmOf("c", 15)}, "39 30 -1"},
		"they go entirely":                           {85, []Backlog{spareOf("a", 10), optionalOf("b", 30), firmOf("c", 50)}, "9 0 25"},
		"but the smallest stay":                      {85, []Backlog{spareOf("a", 10), unclaimed("d", 2), optionalOf("b", 30), firmOf("c", 50)}, "9 0 23"},
		"all of them are small":                      {85, []Backlog{spareOf("a", 2), unclaimed("b", 3), firmOf("c", 75)}, "-1 -1 -1"},
		"a refusal is near":                          {85, []Backlog{spareOf("a", 2), unclaimed("b", 3), firmOf("c", 78)}, "2 -1 -1"},
		"it is very near":                            {85, []Backlog{spareOf("a", 1), spareOf("b", 2), firmOf("c", 82)}, "1 0 -1"},
		"small optional parts first":                 {85, []Backlog{spareOf("a", 2), optionalOf("b", 4), firmOf("c", 75)}, "1 1 -1"},
		"equal ones do not fit":                      {85, []Backlog{spareOf("a", 1), spareOf("b", 3), spareOf("c", 3), firmOf("d", 75)}, "2 2 -1"},
		"a large topic without groups takes nothing": {85, []Backlog{unclaimed("a", 40), spareOf("b", 45), firmOf("c", 30)}, "39 -1 -1"},
		"the small backlogs of another master":       {85, []Backlog{spareOf("", 4), spareOf("a", 30), firmOf("b", 50)}, "29 21 -1"},
	} {
		v := Judge([]Claim{claim(row.used, row.backlogs...)}, diskAt(row.used), 90, false)
		inPercent := func(bytes int64) int64 {
			if bytes == Unlimited {
				return -1
			}
			return bytes / percent
		}
		if got := fmt.Sprint(inPercent(v.Small), inPercent(v.SpareCap), inPercent(v.OptionalCap)); got != row.want {
			t.Errorf("%s: got %s, want %s", situation, got, row.want)
		}
	}
}

func TestBacklogsAddUp(t *testing.T) {
	t.Parallel()
	sum := Backlog{Firm: 1, Optional: 2, Spare: 3, Unclaimed: 4}
	sum.Add(Backlog{Topic: "a", Firm: 10, Optional: 20, Spare: 30, Unclaimed: 40})
	if sum != (Backlog{Firm: 11, Optional: 22, Spare: 33, Unclaimed: 44}) {
		t.Errorf("the sum is %+v", sum)
	}
}

func TestRoomOnOtherDisksAndIndexes(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		indexes, away, overflow int64
		limit, vacant           int64
	}{
		"neither":                        {limit: 75, vacant: 15},
		"a large key index":              {indexes: 12, limit: 65, vacant: 5},
		"segments on another disk":       {away: 20, limit: 95, vacant: 35},
		"that disk is too full":          {away: 20, overflow: 5, limit: 90, vacant: 35},
		"that disk is full of much else": {away: 20, overflow: 50, limit: 75, vacant: 35},
	} {
		c := claim(80, firmOf("a", 30), optionalOf("b", 20), spareOf("c", 10))
		c.Indexes = row.indexes * percent
		c.Away = row.away * percent
		c.Overflow = row.overflow * percent
		if v := Judge([]Claim{c}, diskAt(80), 90, false); v.Limit != row.limit*percent || v.Vacant != row.vacant*percent {
			t.Errorf("%s: the limit is %d %%, and %d %% are vacant", situation, v.Limit/percent, v.Vacant/percent)
		}
	}
}

func TestLedgerGroupsClaimsByDevice(t *testing.T) {
	t.Parallel()
	var l Ledger
	l.Post("a", claim(40))
	equal := claim(10)
	equal.Disk.Device = 1
	l.Post("elsewhere", equal)
	grown := claim(20)
	grown.Disk.Total++
	if got := l.Post("b", grown); len(got) != 2 || got[1].Bytes != 40*percent {
		t.Errorf("two brokers share a disk, but the claims are %+v", got)
	}
	l.Withdraw("a")
	if got := l.With("b", claim(40)); len(got) != 1 {
		t.Errorf("a broker has closed, but the claims are %+v", got)
	}
}

func TestOneBrokerCopiesToADiskAtATime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l Ledger
		begins := func(device uint64) bool {
			ctx, stop := context.WithTimeout(t.Context(), time.Second)
			defer stop()
			return l.BeginCopy(ctx, device)
		}
		l.Post("a", Claim{Bytes: 100})
		if !begins(0) || begins(0) || !begins(1) {
			t.Fatal("each disk must have one turn")
		}
		l.Copied("a", 0, 7)
		if claims := l.With("b", Claim{}); l.Copying(0) != 7 || l.Copying(1) != 0 || claims[1].Bytes != 107 {
			t.Errorf("%d bytes are being copied, and the claims are %+v", l.Copying(0), claims)
		}
		l.EndCopy(0)
		if l.Copying(0) != 0 || !begins(0) {
			t.Error("the turn has not ended")
		}
	})
}

func TestNothingIsGivenUpForSpaceThatIsNotGained(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		what     string
		used     int64
		bytes    int64 // of the broker, whose optional backlog is ten percent smaller
		removals reclaim.State
		shrinks  bool
	}{
		{what: "other data have grown", used: 94, bytes: 50, shrinks: true},
		{what: "the space of removed files may still come", used: 94, bytes: 50, removals: reclaim.State{Pending: 10 * percent}},
		{what: "one removal has freed nothing", used: 94, bytes: 50, removals: reclaim.State{Vain: 10 * percent}},
		{what: "the disk keeps deleted files", used: 94, bytes: 50, removals: reclaim.State{Vain: percent, KeepsDeleted: true}},
		{what: "the file system compresses to a third", used: 76, bytes: 3 * 76},
	} {
		own := claim(c.bytes, optionalOf("a", c.bytes-10))
		neighbour := Claim{Removals: c.removals}
		v := Judge([]Claim{own, neighbour}, diskAt(c.used), 90, false)
		if shrinks := v.OptionalCap != Unlimited; shrinks != c.shrinks {
			t.Errorf("%s: got %+v", c.what, v)
		}
	}
}

func TestJudgeOfCompressedBacklogs(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		used, saved int64
		backlog     Backlog
		postponed   bool
		cap         int64 // in percent; 0: unlimited
		refused     bool
	}{
		"a backlog beside incompressible data": {used: 85, saved: 990, backlog: firmOf("a", 1000)},
		"one that is really below the limit":   {used: 85, saved: 226, backlog: firmOf("a", 300)},
		"one that has really reached it":       {used: 85, saved: 225, backlog: firmOf("a", 300), refused: true},
		"while compression makes room":         {used: 85, backlog: firmOf("a", 80), postponed: true},
		"an optional one loses only an excess": {used: 85, saved: 240, backlog: optionalOf("a", 320), cap: 315},
		"close to a refusal, it loses no more": {used: 89, saved: 240, backlog: optionalOf("a", 320), cap: 315},
		"it waits for compression":             {used: 86, backlog: optionalOf("a", 80), postponed: true},
	} {
		c := claim(row.used, row.backlog)
		c.Saved = row.saved * percent
		c.SavedInBacklogs = c.Saved
		v := Judge([]Claim{c}, diskAt(row.used), 90, false)
		if row.postponed {
			v.Postpone(false)
		}
		if v.OptionalCap != cmp.Or(row.cap*percent, Unlimited) || (len(v.Refused) > 0) != row.refused {
			t.Errorf("%s: got %+v", situation, v)
		}
	}
}

func TestMoveGetsTheTurnBeforeCompression(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l Ledger
		order := make(chan string, 2)
		copyFile := func(name string, begin func(context.Context, uint64) bool) {
			begin(t.Context(), 0)
			order <- name
			l.EndCopy(0)
		}
		l.BeginLaterCopy(t.Context(), 0)
		go copyFile("compression", l.BeginLaterCopy)
		synctest.Wait()
		go copyFile("move", l.BeginCopy)
		synctest.Wait()
		if !l.Awaited(0) || l.Awaited(1) {
			t.Error("the broker that has the turn does not know of the move")
		}
		l.EndCopy(0)
		if first, second := <-order, <-order; first != "move" {
			t.Errorf("the order is %s, %s", first, second)
		}
	})
}
