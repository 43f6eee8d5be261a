// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMirroredGroupWaitsForItsFirstServer(t *testing.T) {
	t.Parallel()
	s := &State{Mirror: new(Mirror)}
	decide := func(group, phase, first string) Event {
		return Event{Mirror: &MirroredGroup{Name: group, Phase: phase, First: first}}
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

func TestUndoAndPromotionExcludeEachOther(t *testing.T) {
	t.Parallel()
	s := &State{Mirror: new(Mirror)}
	for _, step := range []struct {
		name, group, phase, undo string
		accepted                 bool
	}{
		{"a group is found", "a", protocol.MirrorFollowing, "", true},
		{"another one", "b", protocol.MirrorFollowing, "", true},
		{"an undo", "a", protocol.MirrorUndoing, "1", true},
		{"an earlier cut-over", "b", protocol.MirrorPromoted, "", false},
		{"a cut-over during the undo", "b", protocol.MirrorForwarding, "1", false},
		{"a second undo", "a", protocol.MirrorUndoing, "2", true},
		{"the first one ends", "a", protocol.MirrorFollowing, "1", false},
		{"the second one ends", "a", protocol.MirrorFollowing, "2", true},
		{"a new cut-over", "b", protocol.MirrorForwarding, "2", true},
		{"the earlier cut-over, whose fence is gone", "b", protocol.MirrorPromoted, "", false},
		{"a group leaves", "b", protocol.MirrorForgotten, "", true},
		{"its promotion", "b", protocol.MirrorPromoted, "2", false},
		{"the last group leaves", "a", protocol.MirrorForgotten, "", false},
		{"the group returns", "b", protocol.MirrorFollowing, "", true},
		{"the new cut-over promotes", "b", protocol.MirrorPromoted, "2", true},
		{"a late undo", "a", protocol.MirrorUndoing, "3", false},
		{"a promoted group is forgotten", "b", protocol.MirrorForgotten, "", false},
	} {
		e := &MirroredGroup{Name: step.group, Undo: step.undo, Phase: step.phase}
		if err := s.Apply(Event{Mirror: e}).Err; (err == nil) != step.accepted {
			t.Fatalf("%s: %v", step.name, err)
		}
	}
}

func TestNamesOfMirroredGroups(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"broker-a_1.%@+": true, strings.Repeat("队", 127): true, strings.Repeat("a", 128): false, "": false, "a/b": false, "a\n": false, "\xff": false,
	} {
		if isMirroredName(name) != want {
			t.Errorf("%q: want %t", name, want)
		}
	}
}
