// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// threeSites is a group that acknowledges by majority, with a follower that lags.
type threeSites struct {
	*world
	master, near, far *server
	producer          *client.Producer
	sent              int
}

// withThreeSites runs a script, and then checks that the cluster has each acknowledged message.
func withThreeSites(t *testing.T, script func(*threeSites)) {
	scenarioWith(t, "one-group", features["majority"].settings, func(w *world) {
		w.createTopic(topic{name: "sites"})
		s := &threeSites{world: w, master: w.serverIn("master")}
		followers := slices.DeleteFunc(w.servers(), func(other *server) bool { return other == s.master })
		s.far, s.near = followers[0], followers[1] // In a tie, the far one would be elected.
		var err error
		s.producer, err = client.NewProducer(w.clientOptions())
		w.must(err)
		defer func() { _ = s.producer.Close() }()
		w.eventually("the first send", s.send)
		w.sleep(time.Second)
		restore := w.network.Slow(virtual.Between(s.master.Host, s.far.Host), virtual.Link{Delay: farDelay, BytesPerSecond: 200_000})
		began := time.Now()
		for range 50 {
			w.must(s.send())
		}
		if took := time.Since(began) / 50; took >= farDelay {
			w.failf("a send takes %v, so it waits for the far replica", took)
		}
		script(s)
		restore()
		w.awaitHealth()
		if all, err := w.readTopic(w.ctx, "sites"); len(all) < s.sent {
			w.failf("%d of %d messages are left (error: %v)", len(all), s.sent, err)
		}
	})
}

func (s *threeSites) send() error {
	_, err := s.producer.Send(s.ctx, &client.Message{Topic: "sites", Body: make([]byte, 3000)})
	if errors.Is(err, client.ErrNotDurable) {
		s.failf("an unconfirmed send has a status instead of an error: %v", err)
	}
	if err == nil {
		s.sent++
	}
	return err
}

// resumes waits until a send succeeds, which must not take longer than limit.
func (s *threeSites) resumes(limit time.Duration) {
	began := time.Now()
	s.eventually("sends resume", s.send)
	if took := time.Since(began); took > limit {
		s.failf("sends have paused for %v", took)
	}
}

func TestMajoritySurvivesTheLossOfAnyServer(t *testing.T) {
	for name, victim := range map[string]func(*threeSites) *server{
		"master": func(s *threeSites) *server { return s.master },
		"near":   func(s *threeSites) *server { return s.near },
		"far":    func(s *threeSites) *server { return s.far },
	} {
		for how, end := range map[string]func(*server){"kill": (*server).kill, "stop": (*server).stop} {
			t.Run(how+" "+name, func(t *testing.T) {
				withThreeSites(t, func(s *threeSites) {
					end(victim(s))
					s.resumes(5 * time.Second)
					victim(s).start()
				})
			})
		}
	}
}

// Both copies of the newest messages are away. The far replica must wait for one of them.
func TestMajorityElectsNoReplicaThatLags(t *testing.T) {
	withThreeSites(t, func(s *threeSites) {
		s.master.kill()
		s.near.kill()
		s.sleep(10 * time.Second)
		s.near.start()
		s.resumes(10 * time.Second)
		s.master.start()
	})
}

func TestMajorityHandsOverToAReplicaThatLags(t *testing.T) {
	withThreeSites(t, func(s *threeSites) {
		s.promote(s.far)
		p, err := clusteradmin.Placement(s.ctx, s.admin())
		s.must(err)
		if got := p.Groups[0].Master().Server; got != s.far.addr() {
			s.failf("the master is on %s", got)
		}
		s.resumes(5 * time.Second)
	})
}

func TestMajorityRefusesSendsWithoutASecondCopy(t *testing.T) {
	withThreeSites(t, func(s *threeSites) {
		s.near.kill()
		s.sleep(3 * time.Second)
		s.far.kill()
		for range 5 {
			if s.send() == nil {
				s.failf("a send succeeds with one copy")
			}
		}
		s.near.start()
		s.far.start()
	})
}
