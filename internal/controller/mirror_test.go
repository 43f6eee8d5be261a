// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMirroredGroupWaitsForItsFirstServer(t *testing.T) {
	t.Parallel()
	s := &State{Mirror: new(Mirror)}
	decide := func(group, phase, first string) Event {
		return Event{Mirror: &MirroredGroup{Name: group, MirrorDecision: protocol.MirrorDecision{Phase: phase, First: first}}}
	}
	register := func(server string, epoch int32) Event {
		return Event{Register: &Register{Group: "east", Addr: server + ":10911", Instance: server, Server: server, Epoch: epoch, LogEnd: 100}}
	}
	for _, step := range []struct {
		name     string
		event    Event
		accepted bool
	}{
		{"a group is found", decide("east", protocol.MirrorFollowing, ""), true},
		{"another one", decide("broker-b", protocol.MirrorFollowing, ""), true},
		{"a name that is a path", decide("a/../b", protocol.MirrorFollowing, ""), false},
		{"a broker before the promotion", register("one", 1), false},
		{"the promotion", decide("east", protocol.MirrorPromoted, "one"), true},
		{"following again", decide("east", protocol.MirrorFollowing, ""), false},
		{"a shorter log comes first", register("two", 1), false},
		{"the chosen server", register("one", 1), true},
		{"it is lost before the election", decide("east", protocol.MirrorPromoted, "two"), true},
		{"the next choice", register("two", 1), true},
		{"the election", Event{Elect: &Elect{Group: "east", Master: 1}}, true},
		{"a late repetition", decide("east", protocol.MirrorPromoted, "three"), true},
		{"the lost server returns with its copy", register("one", 1), true},
		{"a broker with other messages", register("stranger", 0), false},
	} {
		if err := s.Apply(step.event).Err; (err == nil) != step.accepted {
			t.Fatalf("%s: %v", step.name, err)
		}
	}
	if g := s.Group("east"); g.Replica(g.Master).Server != "two" || g.Epoch != protocol.MirrorEpoch+1 {
		t.Errorf("the group is %+v", g)
	}
	if got, want := s.groupNames(4), []string{"east", "broker-b", "broker-a", "broker-c"}; !slices.Equal(got, want) {
		t.Errorf("with two further groups, the names are %q, want %q", got, want)
	}
}
