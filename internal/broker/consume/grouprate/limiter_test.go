// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package grouprate

import (
	"context"
	"math"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// cluster is three masters in virtual time, each with four consumers that take what they may.
type cluster struct {
	rate               atomic.Int64
	cut, removed       atomic.Bool // master 0
	backlog, delivered [3]atomic.Int64
	masters            [3]*Limiter
}

func startCluster(ctx context.Context) *cluster {
	c := new(cluster)
	c.rate.Store(1)
	for i := range c.masters {
		c.masters[i] = New(Deps{Rate: func(string) int64 { return c.rate.Load() }, Others: func(context.Context) (map[string]Demand, bool) { return c.others(i) }})
	}
	for i, l := range c.masters {
		go l.Run(ctx)
		for id := range int32(4) {
			go func() {
				for pause := time.Duration(0); sleep.For(ctx, pause+10*time.Millisecond); {
					if backlog := c.backlog[i].Load(); backlog > 0 {
						var n int
						n, pause = l.Allow("G", Queue{"T", id}, backlog, 32)
						l.Delivered("G", n)
						c.delivered[i].Add(int64(n))
					}
				}
			}()
		}
	}
	return c
}

func (c *cluster) others(self int) (map[string]Demand, bool) {
	if self == 0 && c.cut.Load() {
		return nil, false
	}
	demands := map[string]Demand{}
	for i, l := range c.masters {
		switch {
		case i == self, i == 0 && c.removed.Load():
		case i == 0 && c.cut.Load():
			demands["0"] = nil
		default:
			demands[strconv.Itoa(i)] = l.Demand()
		}
	}
	return demands, true
}

func TestMastersDivideTheRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t.Context())
		for _, minute := range []struct {
			name         string
			rate         int64
			cut, removed bool
			backlog      [3]int64
			want         [3]float64 // shares
		}{
			{"one master has the whole backlog", 1000, false, false, [3]int64{1e6, 0, 0}, [3]float64{1, 0, 0}},
			{"the backlog moves", 1000, false, false, [3]int64{0, 1e6, 0}, [3]float64{0, 1, 0}},
			{"a steady flow at one master", 1000, false, false, [3]int64{0, 40, 0}, [3]float64{0, 1, 0}},
			{"less than a message per master and second", 2, false, false, [3]int64{1e6, 1e6, 1e6}, [3]float64{.33, .33, .33}},
			{"unequal backlogs", 300, false, false, [3]int64{6e6, 3e6, 1e6}, [3]float64{.6, .3, .1}},
			{"a master is cut off", 300, true, false, [3]int64{1e3, 0, 9e6}, [3]float64{.6, 0, .4}},
			{"it has just left the cluster", 300, true, true, [3]int64{0, 0, 9e6}, [3]float64{0, 0, .4}},
			{"it has left a minute ago", 300, true, true, [3]int64{0, 0, 9e6}, [3]float64{0, 0, 1}},
		} {
			c.rate.Store(minute.rate)
			c.cut.Store(minute.cut)
			c.removed.Store(minute.removed)
			for i, backlog := range minute.backlog {
				c.backlog[i].Store(backlog)
			}
			time.Sleep(time.Minute)
			var excess float64
			for i, want := range minute.want {
				got := float64(c.delivered[i].Swap(0)) / 60 / float64(minute.rate)
				if excess += got - want; math.Abs(got-want) > .15 {
					t.Errorf("%s: master %d has delivered %.2f of the rate, want %.2f", minute.name, i, got, want)
				}
			}
			if t.Logf("%s: %+.2f", minute.name, excess); math.Abs(excess) > .15 {
				t.Errorf("%s: the sum is off by %.2f of the rate", minute.name, excess)
			}
		}
	})
}

func TestNewMastersKeepTheRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const rate, elections, term = 2, 20, 5 * time.Second
		var delivered int64
		for range elections {
			ctx, replace := context.WithCancel(t.Context())
			c := startCluster(ctx)
			c.rate.Store(rate)
			for i := range c.backlog {
				c.backlog[i].Store(1e6)
				time.Sleep(100 * time.Millisecond) // so the first master sees no demand at the others
			}
			time.Sleep(term - 300*time.Millisecond)
			replace()
			synctest.Wait()
			for i := range c.delivered {
				delivered += c.delivered[i].Load()
			}
		}
		if most := int64(rate * elections * term.Seconds()); delivered > most || delivered < most/2 {
			t.Errorf("%d messages were delivered, want up to %d", delivered, most)
		}
	})
}
