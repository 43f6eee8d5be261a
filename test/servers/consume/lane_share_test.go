// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func (r *release) share(lane string, percent int) {
	r.Helper()
	r.define(lane, "lane.of="+base, fmt.Sprint("lane.percent=", percent), "lane.fallback=never")
	time.Sleep(2 * time.Second)
}

func (r *release) hasShares(want string) {
	r.Helper()
	var shares []string
	for _, l := range r.check(base).Lanes {
		shares = append(shares, l.ShareText())
	}
	if got := strings.Join(shares, " "); got != want {
		r.Errorf("the real shares are %q, want %q", got, want)
	}
}

// divide sends a message for each of 100 keys, and returns the keys that the base and the lanes x and y get.
func (r *release) divide() map[string][]string {
	for i := range 100 {
		r.sends(orders, fmt.Sprint("key", i))
	}
	keys := map[string][]string{}
	for _, groupName := range []string{base, "x", "y"} {
		for _, m := range r.consume(groupName, orders) {
			keys[groupName] = append(keys[groupName], string(m.Body))
		}
	}
	return keys
}

func TestEachLaneTakesItsShareOfAllMessages(t *testing.T) {
	run(t, func(r *release) {
		r.share("x", 10)
		r.share("y", 50)
		before := r.divide()
		r.share("x", 50)
		r.hasShares("50% 50%")
		r.noticed("")
		after := r.divide()
		if x, y := len(after["x"]), len(after["y"]); x+y != 100 || min(x, y) < 35 || len(after[base]) > 0 {
			r.Errorf("the lanes get %d and %d of 100 messages, and the base %d", x, y, len(after[base]))
		}
		if !slices.Equal(before["y"], after["y"]) {
			r.Errorf("a change of x has moved keys of y: %v, then %v", before["y"], after["y"])
		}
	})
}

func TestSharesAbove100(t *testing.T) {
	run(t, func(r *release) {
		r.share("x", 60)
		r.share("y", 60)
		r.noticed("add up to 120%")
		r.hasShares("60% 40%")
		r.share("x", 50)
		r.hasShares("50% 50%")
		r.must(r.delete("x"))
		r.hasShares("60%")
	})
}

func TestOlderFamilyKeepsItsCalculation(t *testing.T) {
	run(t, func(r *release) {
		r.share("x", 50)
		r.restartWith("subgroups.json", func(stored string) string { return strings.Replace(stored, `\"exact\":true`, `\"exact\":false`, 1) })
		r.share("y", 50)
		r.hasShares("50% 25%")
		if n := len(r.divide()[base]); n < 10 || n > 40 {
			r.Errorf("the base gets %d of 100 messages", n)
		}
	})
}
