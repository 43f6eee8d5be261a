// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/mirror"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GET_MIRROR_STATUS (901600), LEAD_MIRROR (901601), FINISH_MIRROR (901602): Goddard only.

const (
	leadTimeout   = 25 * time.Second // of LEAD_MIRROR
	finishTimeout = 15 * time.Second // of FINISH_MIRROR
	reportTimeout = 3 * time.Second  // likewise if nothing is copied
)

// mirrorRoutes returns the routes for the port of the name server or of a broker.
func (n *node) mirrorRoutes() []router.Route {
	step := func(code int32, name string, timeout time.Duration, do func(context.Context, *controller.Controller, protocol.LeadMirrorHeader) (any, error)) router.Route {
		return router.Route{
			Code: code, Name: name, Access: router.Internal.On(router.Cluster),
			Lane: router.NewLane(router.LaneConfig{Name: name, Workers: controller.MaxMirroredGroups, Capacity: controller.MaxMirroredGroups}),
			Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
				var h protocol.LeadMirrorHeader
				if err := header.Decode(x.Request.Fields, &h); err != nil {
					return nil, err
				}
				c := n.mirror.controller.Load()
				if c == nil || c.Mirror().Group(h.Group) == nil {
					return nil, protocol.Errorf(protocol.InvalidParameter, "this server is no mirror of a group %.200q: see 'goddard mirror status'", h.Group)
				}
				ctx, cancel := context.WithTimeout(context.Background(), timeout)
				defer cancel()
				return mirrorResponse(do(ctx, c, h))
			},
		}
	}
	return []router.Route{
		{
			Code: protocol.GetMirrorStatus, Name: "mirror status", Access: router.Get.On(router.Cluster),
			Handle: func(*remoting.Exchange) (*remoting.Command, error) { return mirrorResponse(n.mirrorStatus(), nil) },
		},
		step(protocol.LeadMirror, "lead mirror", leadTimeout, n.leadMirror),
		step(protocol.FinishMirror, "finish mirror", finishTimeout, n.finishMirror),
	}
}

// copiesMetadata reports whether the cluster is a mirror of which no group is promoted.
func (n *node) copiesMetadata() bool {
	c := n.mirror.controller.Load()
	return c != nil && c.Mirror().Promoted() == 0
}

// restrictNameServer makes a mirror refuse the requests that change routes or key-value settings.
func (n *node) restrictNameServer(r router.Route) router.Route {
	switch handle := r.Handle; r.Code {
	case protocol.PutKVConfig, protocol.DeleteKVConfig, protocol.WipeWritePermOfBroker, protocol.AddWritePermOfBroker, protocol.RegisterTopicInNameServer,
		protocol.DeleteTopicInNameServer:
		r.Handle = func(x *remoting.Exchange) (*remoting.Command, error) {
			if n.copiesMetadata() {
				return nil, mirror.ErrReadOnly
			}
			return handle(x)
		}
	}
	return r
}

// usersFixed returns an error while the users are copies of those of a Goddard source.
func (n *node) usersFixed() error {
	if n.copiesMetadata() && slices.ContainsFunc(n.mirrorStatus().Groups, func(g protocol.MirrorGroup) bool { return g.SourceKind == protocol.MirrorOfGoddard }) {
		return mirror.ErrReadOnly
	}
	return nil
}

func mirrorResponse(body any, err error) (*remoting.Command, error) {
	if refusal, ok := err.(*protocol.Error); ok { // a wrapped one is the response of another server
		return nil, refusal
	}
	if err != nil {
		return nil, protocol.Errorf(protocol.ServiceNotAvailable, "%v", err)
	}
	encoded, err := json.Marshal(body)
	return &remoting.Command{Body: encoded}, err
}

// mirrorStatus returns what this server has copied. Any goroutine may call it.
func (n *node) mirrorStatus() protocol.MirrorStatus {
	status := protocol.MirrorStatus{Source: []string{}, Servers: []string{}, Groups: []protocol.MirrorGroup{}}
	c := n.mirror.controller.Load()
	if c == nil {
		return status
	}
	info := c.Info()
	if status.Server, status.Servers = info.Addr, info.NameServers; n.cfg.Mirror != nil {
		status.Source = n.cfg.Mirror.NameServers
	}
	if fault := n.mirror.fault.Load(); fault != nil && *fault != nil {
		status.Fault = strings.ReplaceAll((*fault).Error(), "\n", "; ")
	}
	running := map[string]protocol.MirrorGroup{}
	for _, b := range n.mirroredBrokers() {
		g := b.MirrorStatus()
		g.Reason = strings.ReplaceAll(g.Reason, "\n", "; ")
		if w := n.mirror.watch; w != nil {
			g.Conflict = w.Conflict(g.Name)
		}
		running[g.Name] = g
	}
	view := c.Mirror()
	status.Undo = view.Undo
	for _, g := range view.Copied() {
		if own, ok := running[g.Name]; ok {
			status.Groups = append(status.Groups, own)
			continue
		}
		absent := protocol.MirrorGroup{Name: g.Name, Cluster: g.Cluster, State: protocol.MirrorPromoted, Forced: g.Forced}
		if g.Phase != protocol.MirrorPromoted {
			absent.State, absent.Reason = protocol.MirrorConnecting, errNoMirrorBroker.Error()
		}
		status.Groups = append(status.Groups, absent)
	}
	return status
}

var errNoMirrorBroker = errors.New("the broker of the mirror has not started yet: see the log of its server")

// finished is the response to FINISH_MIRROR.
type finished struct {
	protocol.MirrorGroup
	Server string `json:"server"` // see protocol.MirrorDecision.First
}

func (n *node) finishMirror(ctx context.Context, c *controller.Controller, h protocol.LeadMirrorHeader) (any, error) {
	for _, b := range n.mirroredBrokers() {
		if b.Config().Identity.Name != h.Group {
			continue
		}
		if !h.Force {
			if err := b.Mirror().Finish(ctx); err != nil {
				return nil, fmt.Errorf("copy the rest of %s: %w", h.Group, err)
			}
		}
		return finished{b.MirrorStatus(), strconv.FormatUint(c.ID(), 36)}, nil
	}
	return nil, errNoMirrorBroker
}

// leadMirror changes the phase of a group, at the leader of the controllers.
func (n *node) leadMirror(ctx context.Context, c *controller.Controller, h protocol.LeadMirrorHeader) (any, error) {
	client := remoting.NewClient(nil, n.key.Dial, n.signedWire())
	defer func() { _ = client.Close() }()
	view := c.Mirror()
	if !view.Leads {
		if view.Leader == "" || h.Relayed {
			return nil, errors.New("the controllers of the mirror have no leader: most of its servers must run")
		}
		h.Relayed = true
		return askMirror[protocol.MirrorStatus](ctx, client, view.Leader, protocol.LeadMirror, h)
	}
	var err error
	g := *view.Group(h.Group)
	switch g.Undo = h.Undo; h.Phase {
	case protocol.MirrorFollowing, protocol.MirrorForwarding, protocol.MirrorUndoing, protocol.MirrorForgotten:
		switch g.Phase = h.Phase; h.Phase {
		case protocol.MirrorForwarding:
			err = n.copyMetadata(ctx, c) // clients need their users from now on
		case protocol.MirrorForgotten:
			err = n.checkLeftSource(ctx, g.Name)
		}
		if err == nil {
			err = c.ChangeMirror(ctx, g)
		}
	case protocol.MirrorPromoted, "":
		err = (&promotion{n, c, client, h}).run(ctx, g)
	default:
		err = protocol.Errorf(protocol.InvalidParameter, "a mirror has no phase %.40q", h.Phase)
	}
	return n.mirrorStatus(), err
}

// askMirror sends a request to a server of the mirror, and decodes the body of the response.
func askMirror[T any](ctx context.Context, client *remoting.Client, addr string, code int32, h protocol.LeadMirrorHeader) (body T, err error) {
	resp, err := client.Call(ctx, addr, &remoting.Command{Code: code, Header: header.Of(&h)})
	if err != nil {
		return body, err
	}
	if resp.Code != protocol.Success {
		return body, &protocol.Error{Code: resp.Code, Remark: resp.Remark}
	}
	err = json.Unmarshal(resp.Body, &body)
	return body, err
}

// promotion makes one group of a mirror lead.
type promotion struct {
	n          *node
	controller *controller.Controller
	client     *remoting.Client
	request    protocol.LeadMirrorHeader
}

func (p *promotion) run(ctx context.Context, g controller.MirroredGroup) error {
	if g.Phase != protocol.MirrorPromoted || p.request.Force && p.master() == "" {
		if !p.request.Force {
			short, cancel := context.WithTimeout(ctx, time.Second) // the source is fenced, and clients wait
			defer cancel()
			if err := p.n.copyMetadata(short, p.controller); err != nil {
				p.n.log.Warn("the last changes of the source's users and settings may be missing", "err", err)
			}
		}
		first, err := p.chooseFirst(ctx)
		if err != nil {
			return err
		}
		g.MirrorDecision = protocol.MirrorDecision{Phase: protocol.MirrorPromoted, PromotionID: rand.Text(), Forced: p.request.Force, First: first.Server, End: first.LogEnd}
		if err := p.controller.ChangeMirror(ctx, g); err != nil {
			return err
		}
	}
	for !p.leads(ctx) {
		if !sleep.For(ctx, 20*time.Millisecond) {
			return fmt.Errorf("group %s is promoted, but has no master yet: repeat the command, with --force if a server of the mirror is lost", g.Name)
		}
	}
	return nil
}

func (p *promotion) master() string {
	masters, _ := p.controller.Masters()
	return masters[p.request.Group]
}

// leads reports whether the group has a master that serves.
func (p *promotion) leads(ctx context.Context) bool {
	addr := p.master()
	if addr == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	status, err := askMirror[protocol.MirrorStatus](ctx, p.client, p.n.local.reach(addr), protocol.GetMirrorStatus, p.request)
	return err == nil && slices.ContainsFunc(status.Groups, func(g protocol.MirrorGroup) bool { return g.Name == p.request.Group && g.Leads })
}

// lastServerWait is how long a planned promotion waits for the other servers after one has finished.
const lastServerWait = 300 * time.Millisecond

// chooseFirst returns the broker that becomes the first master: one that has everything, or with Force the one that has most.
func (p *promotion) chooseFirst(ctx context.Context) (finished, error) {
	timeout := finishTimeout + reportTimeout
	if p.request.Force {
		timeout = reportTimeout
	}
	asking, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	type answer struct {
		finished
		err error
	}
	servers, self := p.controller.Info().NameServers, strconv.FormatUint(p.controller.ID(), 36)
	answers := make(chan answer, len(servers))
	for _, addr := range servers {
		go func() {
			f, err := askMirror[finished](asking, p.client, addr, protocol.FinishMirror, p.request)
			if err != nil {
				err = fmt.Errorf("%s: %w", addr, err)
			}
			answers <- answer{f, err}
		}()
	}
	var candidates []finished
	var errs []error
	for range servers {
		switch a := <-answers; {
		case a.err != nil:
			errs = append(errs, a.err)
		default:
			if candidates = append(candidates, a.finished); !p.request.Force {
				time.AfterFunc(lastServerWait, cancel)
			}
		}
	}
	if len(candidates) == 0 {
		return finished{}, fmt.Errorf("no server of the mirror can lead %s: %w", p.request.Group, errors.Join(errs...))
	}
	rank := map[bool]int{true: 1}
	first := slices.MaxFunc(candidates, func(a, b finished) int {
		return cmp.Or(rank[a.HasTables]-rank[b.HasTables], cmp.Compare(a.LogEnd, b.LogEnd), len(b.Lacks)-len(a.Lacks), rank[a.Server == self]-rank[b.Server == self])
	})
	if first.Server != self && !p.request.Force { // clients are connected to this server, which may lack only some state records
		again, cancel := context.WithTimeout(ctx, lastServerWait)
		defer cancel()
		if own, err := askMirror[finished](again, p.client, p.controller.Info().Addr, protocol.FinishMirror, p.request); err == nil {
			return own, nil
		}
	}
	return first, nil
}
