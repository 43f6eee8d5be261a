// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// resize changes the number of queues of the topic t at the master only, as an administrator does.
func (r *rig) resize(queues int32) {
	old := r.deps.Topics.Get("t")
	next := old.Clone()
	next.ReadQueueNums = queues
	next.WriteQueueNums = queues
	r.check(r.deps.Topics.Swap([]topic.Replacement{{Old: old, New: next}}))
	r.master.Changed(metadata.Topics, "t")
}

// definedQueues returns the number of queues that the metadata defines for the topic t.
func (r *rig) definedQueues() int32 {
	entry, _ := r.deps.Store.Get(metadata.Topics, "t")
	var definition metadata.Definition
	r.check(entry.Decode(&definition))
	c, err := metadata.TopicConfig("t", definition.On("a"))
	r.check(err)
	return c.WriteQueueNums
}

func TestOutdatedReportDoesNotUndoANewerChange(t *testing.T) {
	t.Parallel()
	// The topic begins with 4 queues. The step create-smaller defines 1 queue, as a report of another master would.
	for name, tt := range map[string]struct {
		script string
		want   int32
	}{
		"the master was cut off":              {"cut grow wait create-smaller heal", 8},
		"the master was cut off and replaced": {"cut grow wait replace create-smaller heal", 1},
		"the master is elected again":         {"replace grow wait elect", 8},
		"a response is lost":                  {"lose-response grow wait heal", 8},
		"changed back after a lost response":  {"lose-response grow wait restore wait heal", 4},
		"a later change for the cluster":      {"lose-response grow wait heal wait create-smaller", 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				for step := range strings.FieldsSeq("create wait " + tt.script + " wait") {
					switch step {
					case "grow":
						r.resize(8)
					case "restore":
						r.resize(4)
					case "replace", "elect":
						r.cluster.replaced.Store(step == "replace")
					case "lose-response":
						r.cluster.loseResponse.Store(true)
					default:
						r.do(step)
					}
				}
				if got := r.definedQueues(); got != tt.want {
					t.Errorf("the metadata defines %d queues, want %d", got, tt.want)
				}
				got := r.deps.Topics.Get("t").WriteQueueNums
				if got != tt.want && !r.cluster.replaced.Load() {
					t.Errorf("the master has %d queues, want %d", got, tt.want)
				}
			})
		})
	}
}

func TestChangeThatALateReportReplacesIsNoSuccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		await := func(p metadata.Position, group string) error {
			return r.master.AwaitEdits(t.Context(), p, []Edit{{Kind: metadata.Topics, Name: "t", Groups: []string{group}}})
		}
		applied := r.change(metadata.Change{Ops: []metadata.Op{creation(4)}})
		r.do("wait")
		r.do("cut")
		r.resize(8)
		r.do("wait")
		replaced := r.change(metadata.Change{Ops: []metadata.Op{creation(6)}})
		r.do("heal")
		r.do("wait")
		if err := await(replaced, "a"); !errors.Is(err, ErrOverruled) {
			t.Errorf("got %v for a change to 6 queues, and the topic has %d", err, r.definedQueues())
		}
		r.check(await(replaced, "another"))
		r.check(await(applied, "a"))

		repeated := r.change(metadata.Change{Ops: []metadata.Op{creation(6)}})
		r.check(await(repeated, "a"))
		if got := r.deps.Topics.Get("t").WriteQueueNums; got != 6 {
			t.Errorf("the master has %d queues after the repeated change, want 6", got)
		}
	})
}
