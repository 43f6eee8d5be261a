// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

// What the servers offer to a load balancer while links between them are broken.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// stateAt returns what the controller of a server knows.
func (s *site) stateAt(at *server) *protocol.ClusterState {
	s.behind.Store(at)
	request := &remoting.Command{Code: protocol.ControllerGetClusterState}
	return decode[protocol.ClusterState](s.t, s.connect("10.8.0.1:9876").want(protocol.Success, request))
}

// serving returns the servers whose /servingz succeeds.
func (s *site) serving() []*server {
	return slices.DeleteFunc(slices.Clone(s.Servers), func(at *server) bool {
		s.behind.Store(at)
		return !strings.HasPrefix(s.probe("", "/servingz"), "HTTP/1.1 200")
	})
}

// leaderFirst returns the servers, beginning with the leader of the controllers.
func (s *site) leaderFirst() []*server {
	leader := s.stateAt(s.Servers[0]).Leader
	i := slices.IndexFunc(s.Servers, func(at *server) bool { return at.Host+":9876" == leader })
	return slices.Concat(s.Servers[i:], s.Servers[:i])
}

func TestMastersMoveToTheServerThatAllReach(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		one, other, middle int // The leader is 0.
		oneWay             bool
	}{
		"between followers": {1, 2, 0, false},
		"at the leader":     {0, 1, 2, false},
		"in one direction":  {1, 2, 0, true},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			s := startSite(t, 3, "--listener", outside)
			s.run("topic create orders --queues 1")
			servers := s.leaderFirst()
			one, other, middle := servers[row.one], servers[row.other], servers[row.middle]
			heal := s.Cut(func(from, to string) bool {
				return from == one.Host && to == other.Host || !row.oneWay && from == other.Host && to == one.Host
			})
			time.Sleep(15 * time.Second)
			if serving := s.serving(); len(serving) != 3 {
				t.Fatalf("%d servers serve", len(serving))
			}
			for _, at := range servers {
				s.behind.Store(at)
				for _, group := range groupNames {
					s.connect(balancer).want(protocol.Success, send(group, "x"))
				}
			}
			state := s.stateAt(middle)
			link := protocol.BrokenLink{From: one.Host + ":9876", To: other.Host + ":9876"}
			if state.Leader != middle.Host+":9876" || len(state.BrokenLinks) != 2 || !slices.Contains(state.BrokenLinks, link) {
				t.Errorf("the leader is %s, and these links are broken: %v", state.Leader, state.BrokenLinks)
			}
			if !middle.Printed("a server cannot reach another one") {
				t.Error("the leader has not logged the link")
			}
			heal()
			time.Sleep(10 * time.Second)
			if links := s.stateAt(middle).BrokenLinks; len(links) > 0 {
				t.Errorf("after the repair: %v", links)
			}
		})
	}
}

func TestServerThatMissesAMasterStopsServingUnlessAllMissOne(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.StartCluster(4, "server", "--console=false", "--listener", outside, "--replicas", "1",
			"--set", "mappedFileSizeCommitLog=16777216")
		time.Sleep(settleTime)
		servers := s.leaderFirst()
		s.Cut(virtual.Between(servers[2].Host, servers[3].Host))
		time.Sleep(15 * time.Second)
		if serving := s.serving(); len(serving) != 2 || !slices.Contains(serving, servers[0]) || !slices.Contains(serving, servers[1]) {
			t.Fatalf("%d servers serve, want the two with intact links", len(serving))
		}
		s.Cut(virtual.Between(servers[0].Host, servers[1].Host))
		time.Sleep(15 * time.Second)
		if serving := s.serving(); len(serving) < 3 {
			t.Errorf("%d servers serve, want all that reach the leader", len(serving))
		}
	})
}

func TestCutOffServerWithoutAVoteStopsServing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 4, "--listener", outside)
		lone := s.withoutVote()
		s.behind.Store(lone)
		s.wantStatus("", "/servingz", "200")
		around := virtual.Around(lone.Host)
		s.Cut(func(from, to string) bool { return around(from, to) && from != clientHost && to != clientHost })
		time.Sleep(10 * time.Second)
		s.wantStatus("", "/servingz", "503")
		if got := s.probe("", "/readyz"); !strings.Contains(got, "controller: no leader") {
			t.Errorf("/readyz: %s", got)
		}
	})
}
