// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/node/mirrorsite"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// withMirror leaves out the features that remove log files or groups, since a source never waits for its mirror, and other disasters.
var withMirror = []string{
	"normal", "pop", "ordered", "idle", "dedup", "merged", "dead-letters", "grpc", "lite", "by-key", "timed", "transactions", "packed", "shared-topic", "created-by-use", "inherited-settings",
	"http-consumers", "backlogs", "kafka",
	"settings", "definitions", "users", "elect", "recreate", "resize", "reset", "kill", "restart", "power-loss", "crash-point", "cut", "one-way-cut", "lost-disk",
}

var _ = register(
	feature{name: "mirror", share: 0.1, only: withMirror, configure: configureMirror, start: startMirror, outside: true, fault: disturbMirror, disaster: moveToMirror},
	feature{name: "lost-site", share: 0.1, only: withMirror, configure: configureMirror, start: startMirror, outside: true, fault: disturbMirror, disaster: loseSite},
	// A mirror that begins late needs what has left the log of its source.
	feature{
		name: "late-mirror", share: 0.08, only: append([]string{"tiered", "expiry", "compacted"}, withMirror...), configure: configureMirror,
		disaster: func(w *world, rng *rand.Rand) {
			startMirror(w, rng)
			pick(rng, []func(*world, *rand.Rand){moveToMirror, loseSite})(w, rng)
		},
	},
	feature{name: "overtaken-mirror", share: 0.01, needs: []string{"expiry", "normal"}, only: []string{"pop"}, configure: configureMirror, start: startMirror, disaster: overtakeMirror},
)

func configureMirror(s *server, c *node.Config) {
	if s.source == nil {
		return
	}
	c.Mirror = &mirrorsite.Config{NameServers: s.source}
	if s.w.has("users") {
		c.Mirror.Credentials = operatorKey
	}
	if c.Broker.Tier.URL != "" {
		c.Broker.Tier.URL += "-of-mirror"
	}
}

// startMirror starts a second site, with one server or three.
func startMirror(w *world, rng *rand.Rand) {
	servers := pick(rng, []int{1, 3, 3})
	if w.has("majority") { // Its settings demand two copies, which one server never has.
		servers = 3
	}
	startMirrorOf(w, servers)
}

// startMirrorOf starts a second site with a number of servers.
func startMirrorOf(w *world, servers int) {
	var join []string
	for i := range servers {
		s := &server{w: w, Machine: w.network.NewMachine(fmt.Sprint("127.77.2.", i+1)), source: w.nameServers()}
		w.standby, join = append(w.standby, s), append(join, s.addr())
	}
	for _, s := range w.standby {
		s.join = join
		s.start()
	}
}

// disturbMirror interrupts a server of the mirror.
func disturbMirror(w *world, rng *rand.Rand) {
	victims := []*server{pick(rng, w.standby)}
	switch s := victims[0]; rng.IntN(4) {
	case 0:
		w.outage(rng, victims, (*server).kill)
	case 1:
		w.outage(rng, victims, (*server).stop)
	case 2:
		w.outage(rng, victims, func(s *server) {
			w.logf("%s loses power", s)
			s.LosePower(rng.Uint64())
			s.cancel()
		})
	default:
		defer w.cutFromSource(s)()
		w.sleep(upTo(rng, 2*faultTime))
	}
}

func (w *world) cutFromSource(s *server) (heal func()) {
	w.logf("%s is cut off from its source", s)
	return w.network.Cut(func(from, to string) bool { return to == s.Host && strings.HasPrefix(from, "127.77.0.") })
}

// askMirror sends GET_MIRROR_STATUS or LEAD_MIRROR.
func (w *world) askMirror(s *server, code int32, h protocol.LeadMirrorHeader) (status protocol.MirrorStatus, err error) {
	resp, err := w.admin().CallUntilDone(w.ctx, s.addr(), &remoting.Command{Code: code, Header: header.Of(&h)})
	if err == nil && resp.Code != protocol.Success {
		err = errors.New(resp.Remark)
	}
	if err == nil {
		err = json.Unmarshal(resp.Body, &status)
	}
	return status, err
}

// awaitMirror waits until all servers of the mirror have what the source has now, and returns the groups.
func (w *world) awaitMirror() (groups []protocol.MirrorGroup) {
	now := time.Now().UnixMilli()
	for _, s := range w.standby {
		w.eventually(s.Host+" has caught up", func() error {
			status, err := w.askMirror(s, protocol.GetMirrorStatus, protocol.LeadMirrorHeader{})
			groups = status.Groups
			if err != nil || status.Fault != "" || len(groups) != w.shape.groups || slices.ContainsFunc(groups, func(g protocol.MirrorGroup) bool {
				return g.State != protocol.MirrorFollowing || g.CompleteUntil < now
			}) {
				return errors.Join(err, fmt.Errorf("%+v", status))
			}
			return nil
		})
	}
	return groups
}

// promoteMirror promotes all groups. Sometimes a server misses that.
func (w *world) promoteMirror(rng *rand.Rand, groups []protocol.MirrorGroup, force bool) {
	if len(w.standby) > 1 && rng.IntN(2) == 0 {
		w.standby[2].kill()
		defer w.standby[2].start()
	}
	for _, g := range groups {
		w.do("promote "+g.Name, func() error {
			return errOf(w.askMirror(w.standby[0], protocol.LeadMirror, protocol.LeadMirrorHeader{Group: g.Name, Force: force}))
		})
	}
}

// useMirror makes the second site the cluster of the run. Its servers restart with --mirror, which must have no effect any more.
func (w *world) useMirror(rng *rand.Rand) {
	w.mu.Lock()
	w.members, w.standby = w.standby, w.members
	w.mu.Unlock()
	w.connectOperator()
	w.awaitHealth()
	w.startClients()
	w.sleep(3 * time.Second)
	w.outage(rng, w.victims(rng), (*server).kill)
	w.awaitHealth()
	for _, s := range w.standby {
		s.kill()
	}
}

// moveToMirror stops the applications, and starts them at the second site. Nothing may be missing there.
func moveToMirror(w *world, rng *rand.Rand) {
	groups := w.awaitMirror()
	w.stopClients()
	w.promoteMirror(rng, groups, false)
	w.useMirror(rng)
}

// loseSite loses all machines of the first site. The mirror must have what its best server has reported.
func loseSite(w *world, rng *rand.Rand) {
	w.awaitMirror()
	w.sleep(3 * time.Second) // for users and settings
	w.checkMirrorRefuses()
	defer w.cutFromSource(w.standby[0])()
	w.sleep(3 * time.Second)
	for _, s := range w.servers() {
		s.kill()
	}
	w.stopClients()
	status, err := w.askMirror(w.standby[len(w.standby)/2], protocol.GetMirrorStatus, protocol.LeadMirrorHeader{})
	w.must(err)
	complete := time.Now().UnixMilli()
	for _, g := range status.Groups {
		complete = min(complete, g.CompleteUntil)
	}
	w.model.rollBack(period{time.UnixMilli(complete), time.Now()}, ruleMirror)
	w.promoteMirror(rng, status.Groups, true)
	w.useMirror(rng)
}

// checkMirrorRefuses checks that the name server and the gRPC endpoint of a mirror say why they change nothing.
func (w *world) checkMirrorRefuses() {
	refuses := func(what string, err error) {
		if err == nil || !strings.Contains(err.Error(), "is a mirror") {
			w.failf("the response of a mirror to %s: %v", what, err)
		}
	}
	s := w.standby[0]
	refuses("a request for its name server", errOf(w.askMirror(s, protocol.WipeWritePermOfBroker, protocol.LeadMirrorHeader{Group: "broker-a"})))
	if !w.has("grpc") {
		return
	}
	c, ctx := w.dialGRPCAt(s), asClient(w.ctx, "stray")
	defer c.close()
	refuses("a gRPC producer", statusError(c.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{
		{Topic: resource(cmp.Or(w.model.topics["grpc"], w.model.topics["shared"]).name), Body: []byte("refused"), SystemProperties: &pb.SystemProperties{MessageId: fmt.Sprintf("01%032X", 0)}},
	}})))
	g := w.model.topics["grpc-fifo"].groups[0]
	queues, err := c.subscribe(ctx, g)
	w.must(err)
	stream, err := c.ReceiveMessage(ctx, &pb.ReceiveMessageRequest{Group: resource(g.name), MessageQueue: queues[0], BatchSize: 1, AutoRenew: true})
	w.must(err)
	refuses("a gRPC consumer", statusError(stream.Recv()))
}

// overtakeMirror lets the source remove log files that a server of the mirror lacks. That server must stop, and say why.
func overtakeMirror(w *world, rng *rand.Rand) {
	s := w.standby[0]
	status, err := w.askMirror(s, protocol.GetMirrorStatus, protocol.LeadMirrorHeader{})
	w.must(err)
	heal, before := w.cutFromSource(s), status.Groups[0]
	w.eventually("the source removes the end of the mirror", func() error {
		expire(w, rng)
		var h protocol.ReadForMirrorResponse
		masters, err := w.admin().Masters(w.ctx, admin.Target{Broker: before.Name})
		w.must(err)
		asked := header.Of(&protocol.ReadForMirrorHeader{Part: protocol.MirrorRange, Format: dataformat.Current})
		resp, err := w.admin().Call(w.ctx, masters[0].Addr, &remoting.Command{Code: protocol.ReadForMirror, Header: asked})
		if err != nil || header.Decode(resp.Fields, &h) != nil || h.Begin < before.LogEnd+4096 {
			return errors.Join(err, fmt.Errorf("it begins at %d", h.Begin))
		}
		return nil
	})
	heal()
	w.eventually("the mirror stops", func() error {
		status, err := w.askMirror(s, protocol.GetMirrorStatus, protocol.LeadMirrorHeader{})
		if err == nil && (status.Groups[0].State != protocol.MirrorStopped || !strings.Contains(status.Groups[0].Reason, "has removed messages")) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
}
