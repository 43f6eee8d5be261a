// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

// Servers whose controllers have no vote, and therefore get no heartbeats of brokers.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// withoutVote returns a server whose controller has no vote.
func (s *site) withoutVote() *server {
	servers := s.stateAt(s.Servers[0]).Servers
	return s.Servers[slices.IndexFunc(servers, func(at protocol.ServerState) bool { return !at.Votes })]
}

func TestServerWithoutAVoteLearnsThatItsLinkIsSlow(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 4, "--listener", outside)
		lone := s.withoutVote()
		for _, g := range s.stateAt(lone).Groups {
			if !g.HasMaster() {
				t.Errorf("it does not know that the master of %s runs", g.Name)
			}
		}
		restore := s.Slow(virtual.Around(lone.Host), virtual.Link{Delay: 150 * time.Millisecond})
		time.Sleep(25 * time.Second)
		if got := s.probe("", "/servingz"); !strings.Contains(got, "is slow") {
			t.Errorf("/servingz: %s", got)
		}
		restore()
		time.Sleep(45 * time.Second)
		s.wantStatus("", "/servingz", "200")
	})
}

func TestControllerThatGainsAVoteGetsHeartbeats(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 4, "--listener", outside)
		lone := s.withoutVote()
		lost := slices.DeleteFunc(s.leaderFirst(), func(at *server) bool { return at == lone })[1]
		s.Cut(virtual.Around(lost.Host))
		time.Sleep(20 * time.Second)
		state := s.stateAt(lone)
		if i := slices.Index(s.Servers, lone); !state.Servers[i].Votes {
			t.Fatalf("the vote has not moved: %v", state.Servers)
		}
		for _, g := range state.Groups {
			for _, b := range g.Brokers {
				if b.Runs == (b.Server == lost.Host+":9876") {
					t.Errorf("the broker at %s runs: %t", b.Addr, b.Runs)
				}
			}
		}
	})
}
