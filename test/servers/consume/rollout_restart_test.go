// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// waitForFilters repeats the setting of rollOut, which a restart of the test's broker forgets.
func (r *release) waitForFilters() {
	r.ask(protocol.UpdateBrokerConfig, nil, []byte("filterRolloutTimeout=90000")...)
}

func TestQueueWaitsForTheMembersFromBeforeARestart(t *testing.T) {
	for name, restart := range map[string]func(*release){
		"once":                           (*release).restart,
		"twice":                          func(r *release) { r.restart(); r.restart() },
		"before the upgrade is finished": func(r *release) { r.restartWith("upgrade.json", func(string) string { return "{}" }) },
	} {
		t.Run(name, func(t *testing.T) {
			rollOut(t, func(r *release) {
				old := r.member(base, "old").subscribe("p")
				r.member(base, "wider").subscribe("p || r")
				r.sendsTagged("r1 p1")
				r.is(old.pullAt(0, 0), ">0")
				time.Sleep(time.Second)

				restart(r)
				r.waitForFilters()
				old = r.member(base, "old").subscribe("p")
				r.is(old.pullAt(0, 0), ">0")
				r.is(old.pop(0), "")
				time.Sleep(50 * time.Second)
				r.is(old.pullAt(0, 0), ">0")
				time.Sleep(15 * time.Second)
				r.is(old.pullAt(0, 0), "p1 >2") // The other member has not returned.
			})
		})
	}
}

func TestRestartLongAfterADeploymentDelaysNothing(t *testing.T) {
	rollOut(t, func(r *release) {
		narrow := r.member(base, "narrow").subscribe("p")
		old := r.member(base, "old").subscribe("p || r")
		r.sendsTagged("r1 p1")
		r.is(narrow.pullAt(0, 0), ">0")
		time.Sleep(time.Second)
		old.leave()
		time.Sleep(70 * time.Second)
		r.restart()
		r.waitForFilters()
		r.is(r.member(base, "narrow").subscribe("p").pullAt(0, 0), "p1 >2")
	})
}
