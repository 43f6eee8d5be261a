// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOverlappingPopsAtOneGroupShareNoAttemptID(t *testing.T) {
	t.Parallel()
	var v visit
	r := &receiving{pop: protocol.PopHeader{AttemptID: "id"}}
	at := func(group string) *source { return &source{master: &remote{name: group}} }
	begin := func(group, want string) {
		t.Helper()
		if got := v.beginPop(r, at(group)).pop.AttemptID; got != want {
			t.Errorf("the pop at %s has the attempt id %q, want %q", group, got, want)
		}
	}
	begin("a", "id")
	begin("a", "")
	begin("b", "id")
	v.endPop(at("a"))
	begin("a", "")
	v.endPop(at("a"))
	v.endPop(at("a"))
	begin("a", "id")
}
