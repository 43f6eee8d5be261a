// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Rule: recoveryTime after a link between two servers has gone bad, some server passes /servingz. Each server that
// passes it accepts sends for every broker group, and 'goddard status' names both ends of the link. The same holds
// if a server without a vote is cut off. On a link that carries no replication, the finding depends on linkFault.probedIn.
var _ = register(feature{
	name:  "bad-link",
	share: 1,
	fits:  racked,
	needs: []string{"http"},
	configure: func(s *server, c *node.Config) {
		c.Listeners = append(c.Listeners, node.ListenerConfig{Name: "probed", Bind: s.Host + probedPort})
	},
	disaster: func(w *world, rng *rand.Rand) {
		if rng.IntN(6) == 0 {
			w.judgeCutOffServer(w.serverWithoutVote())
			return
		}
		from, to := w.anyLink(rng)
		w.judgeLink(from, to, pick(rng, []linkFault{cutLink, oneWayLink, slowFlapping, fastFlapping, heavyLoss}))
	},
})

const (
	// probedPort is the port of the listener through which linkProbes send.
	probedPort = ":9960"
	// linkProbeInterval is the time between two probes through one server to one broker group.
	linkProbeInterval = 500 * time.Millisecond
	// sendTimeout is the default of the clients.
	sendTimeout = 3 * time.Second
	// stallMemory is how long masters remember that a slave has made them wait.
	stallMemory = time.Minute
)

func (w *world) judgeLink(from, to *server, fault linkFault) {
	w.judgeNetwork(func() func() { return w.breakLink(from, to, fault) }, func() error {
		err := w.statusNames(from, to)
		switch {
		case err == nil:
			return nil
		case w.replicatesBetween(from, to):
			return w.awaitBlame(from, to, err)
		case fault.probedIn == 0:
			w.logf("the link carries no replication, so no finding needs to name it")
			return nil
		}
		w.sleep(fault.probedIn - recoveryTime)
		return w.statusNames(from, to)
	})
}

// awaitBlame returns the error unnamed, unless an earlier fault explains it, and a finding names the link when that fault
// is forgotten. While the controllers remember stalls on many links, they assume a common cause, and blame nobody.
func (w *world) awaitBlame(from, to *server, unnamed error) error {
	var forgotten time.Time
	w.model.locked(func() {
		for _, earlier := range w.model.faults {
			if !earlier.to.IsZero() && earlier.to.Before(time.Now()) {
				forgotten = earlier.to.Add(stallMemory + recoveryTime)
			}
		}
	})
	for unnamed != nil && time.Now().Before(forgotten) {
		w.sleep(5 * time.Second)
		unnamed = w.statusNames(from, to)
	}
	return unnamed
}

// replicatesBetween reports whether one of two servers has a master, and the other one has a slave of that master.
func (w *world) replicatesBetween(a, b *server) bool {
	p, err := clusteradmin.Placement(w.ctx, w.admin())
	w.must(err)
	return slices.ContainsFunc(p.Groups, func(g protocol.PlacedGroup) bool {
		onA, onB := g.On(a.addr()), g.On(b.addr())
		return onA != nil && onB != nil && (onA.Master || onB.Master)
	})
}

func (w *world) judgeCutOffServer(s *server) {
	w.judgeNetwork(func() func() { return w.isolate(s) }, func() error { return w.statusNames(s) })
}

// judgeNetwork begins a fault of the network in a healthy cluster, and checks the service and that no message is lost.
// It calls checkStatus after recoveryTime.
func (w *world) judgeNetwork(begin func() (repair func()), checkStatus func() error) {
	p := w.startLinkProbes()
	defer p.stop()
	w.sleep(2 * time.Second)
	repair := sync.OnceFunc(begin())
	defer repair()
	var unserved, unnamed error
	w.sleep(recoveryTime)
	together(func() { unserved = p.observe() }, func() { unnamed = checkStatus() })
	w.must(errors.Join(unserved, unnamed, w.ctx.Err()))
	repair()
	p.stop()
	w.awaitHealth()
	w.must(p.stored())
}

// statusNames returns an error unless one finding names all of the servers, or their brokers. It may still be a notice.
func (w *world) statusNames(servers ...*server) error {
	var texts []string
	for _, f := range findings.Judge(findings.Gather(w.ctx, w.admin(), everywhere, "", findings.Query{})) {
		text := fmt.Sprintf("%s of %s: %s", f.Kind, f.Subject, f.Cause)
		if !slices.ContainsFunc(servers, func(s *server) bool { return !strings.Contains(text, s.String()+":") }) {
			w.logf("status lists %s", text)
			return nil
		}
		texts = append(texts, text)
	}
	return fmt.Errorf("no finding names %s: %q", servers, texts)
}

// serverWithoutVote returns a server whose controller has no vote. It waits until the others have their votes.
func (w *world) serverWithoutVote() (found *server) {
	w.eventually("exactly one server has no vote", func() error {
		state, err := clusteradmin.State(w.ctx, w.admin())
		if err != nil {
			return err
		}
		without := w.servers()
		for _, member := range state.Servers {
			without = slices.DeleteFunc(without, func(s *server) bool { return member.Votes && s.addr() == member.Addr })
		}
		if len(without) != 1 {
			return fmt.Errorf("%s have none", without)
		}
		found = without[0]
		return nil
	})
	return found
}

// linkProbes sends through the listener of each server to each broker group. Like a load balancer, it relies only on the
// servers that pass /servingz.
type linkProbes struct {
	*probes
	entrances []entrance
	judging   atomic.Bool  // While it is set, the rounds that begin must succeed.
	judged    atomic.Int64 // It counts the sends that had to succeed.
}

// entrance is a server with a producer that knows no other.
type entrance struct {
	*server
	producer *client.Producer
	queues   []client.Queue // Each broker group has one.
}

func (w *world) startLinkProbes() *linkProbes {
	w.probeRuns++
	p := &linkProbes{probes: &probes{w: w, topic: fmt.Sprint("probes-", w.probeRuns)}}
	p.ctx, p.cancel = context.WithCancel(w.ctx)
	allGroups := admin.Target{TopicGroups: w.shape.groups}
	w.eventually("create topic "+p.topic, func() error {
		return errOf(topicadmin.SetTopic(w.ctx, w.admin(), allGroups, (&topic{name: p.topic}).config()))
	})
	w.sleep(time.Second) // All name servers learn of the topic.
	for _, s := range w.servers() {
		options := w.clientOptionsFor([]string{s.Host + probedPort})
		producer, err := client.NewProducer(options, client.RouteRefresh(30*time.Second))
		w.must(err)
		context.AfterFunc(p.ctx, func() { _ = producer.Close() })
		queues, err := producer.Queues(p.ctx, p.topic)
		w.must(err)
		if len(queues) != w.shape.groups {
			w.must(fmt.Errorf("%s lists the queues %v, want one for each of %d broker groups", s, queues, w.shape.groups))
		}
		p.entrances = append(p.entrances, entrance{s, producer, queues})
	}
	p.every(linkProbeInterval, p.round)
	return p
}

// round asks each server for /servingz, and sends through those that pass.
func (p *linkProbes) round() {
	judged := p.judging.Load()
	serving := false
	for _, e := range p.entrances {
		if !serves(p.ctx, p.w.process, e.server) {
			continue
		}
		serving = true
		for _, q := range e.queues {
			p.running.Go(func() { p.sendThrough(e, q, judged) })
		}
	}
	if judged && !serving {
		p.failed("/servingz", errors.New("no server passes it"))
	}
}

func (p *linkProbes) sendThrough(e entrance, q client.Queue, judged bool) {
	p.measure(func(body []byte) (string, error) {
		_, err := e.producer.SendTo(p.ctx, q, &client.Message{Topic: p.topic, Body: body})
		if judged {
			p.judged.Add(1)
			p.failed(fmt.Sprintf("a send through %s to %s", e.server, q.Broker), err)
		}
		return q.Broker, err
	})
}

// observe returns an error unless all rounds succeed that begin in the next observedTime. It blocks until they have ended.
func (p *linkProbes) observe() error {
	p.judging.Store(true)
	p.w.sleep(observedTime)
	p.judging.Store(false)
	p.w.sleep(sendTimeout)
	p.mu.Lock()
	defer p.mu.Unlock()
	var problems []string
	for _, f := range p.failures {
		problems = append(problems, fmt.Sprintf("%s has failed at %s: %v", f.call, clock(f.at), f.err))
	}
	if p.judged.Load() == 0 {
		problems = append(problems, "nothing was sent")
	}
	p.w.logf("%d sends had to succeed", p.judged.Load())
	return listed(problems)
}
