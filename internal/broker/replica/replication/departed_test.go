// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestMasterMissesASlaveUntilOneTakesItsPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := NewMaster(MasterOptions{Changed: func() {}})
		connect := func(addr string) *follower {
			f := &follower{m: m, addr: addr}
			m.add(f)
			return f
		}
		expect := func(situation string, want ...string) {
			t.Helper()
			var got []string
			for _, d := range m.Departed() {
				got = append(got, d.Host)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: the master misses %q, want %q", situation, got, want)
			}
		}
		a, b := connect("a:1"), connect("b:1")
		again := connect("a:2")
		m.remove(a)
		expect("an old connection ends late")
		m.remove(again)
		m.remove(b)
		expect("both are down", "a", "b")
		connect("b:2")
		expect("one has returned", "a")
		c := connect("c:1")
		expect("the other one has returned at a new address")
		m.remove(c)
		time.Sleep(departureMemory)
		expect("it is down for a day", "c")
		time.Sleep(time.Second)
		expect("it is down for longer")
	})
}
