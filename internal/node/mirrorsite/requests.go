// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirrorsite

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/text/redact"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GET_MIRROR_STATUS (901600), LEAD_MIRROR (901601), FINISH_MIRROR (901602): Goddard only.

const (
	leadTimeout   = 25 * time.Second // of LEAD_MIRROR
	finishTimeout = 15 * time.Second // of FINISH_MIRROR
	reportTimeout = 3 * time.Second  // likewise if nothing is copied
)

// Routes returns the routes for the port of the name server or of a broker.
func (s *Site) Routes() []router.Route {
	step := func(code int32, name string, timeout time.Duration, do func(context.Context, *controller.Controller, protocol.LeadMirrorHeader) (any, error)) router.Route {
		return router.Route{
			Code: code, Name: name, Access: router.Internal.On(router.Cluster),
			Pool: router.NewPool(router.PoolConfig{Name: name, Workers: controller.MaxMirroredGroups, Capacity: controller.MaxMirroredGroups}),
			Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
				var h protocol.LeadMirrorHeader
				if err := header.Decode(x.Request.Fields, &h); err != nil {
					return nil, err
				}
				c := s.controller.Load()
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
			Handle: func(*remoting.Exchange) (*remoting.Command, error) { return mirrorResponse(s.Status(), nil) },
		},
		step(protocol.LeadMirror, "lead mirror", leadTimeout, s.leadMirror),
		step(protocol.FinishMirror, "finish mirror", finishTimeout, s.finishMirror),
	}
}

// copiesMetadata reports whether the cluster is a mirror of which no group is promoted.
func (s *Site) copiesMetadata() bool {
	c := s.controller.Load()
	return c != nil && c.Mirror().Promoted() == 0
}

// RestrictNameServer makes a mirror refuse the requests that change routes or key-value settings.
func (s *Site) RestrictNameServer(r router.Route) router.Route {
	switch handle := r.Handle; r.Code {
	case protocol.PutKVConfig, protocol.DeleteKVConfig, protocol.WipeWritePermOfBroker, protocol.AddWritePermOfBroker, protocol.RegisterTopicInNameServer,
		protocol.DeleteTopicInNameServer:
		r.Handle = func(x *remoting.Exchange) (*remoting.Command, error) {
			if s.copiesMetadata() {
				return nil, mirror.ErrReadOnly
			}
			return handle(x)
		}
	}
	return r
}

// UsersFixed returns an error while the users are copies of those of a Goddard source.
func (s *Site) UsersFixed() error {
	if s.copiesMetadata() && slices.ContainsFunc(s.Status().Groups, func(g protocol.MirrorGroup) bool { return g.SourceKind == protocol.MirrorOfGoddard }) {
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

// Status returns what this server has copied. Any goroutine may call it.
func (s *Site) Status() protocol.MirrorStatus {
	status := protocol.MirrorStatus{Source: []string{}, Servers: []string{}, Groups: []protocol.MirrorGroup{}}
	c := s.controller.Load()
	if c == nil {
		return status
	}
	info := c.Info()
	if status.Server, status.Servers = info.Addr, info.NameServers; s.cfg != nil {
		status.Source = s.cfg.NameServers
	}
	if fault := s.fault.Load(); fault != nil && *fault != nil {
		status.Fault = strings.ReplaceAll(redact.Text((*fault).Error()), "\n", "; ")
	}
	running := map[string]protocol.MirrorGroup{}
	for _, b := range s.mirroredBrokers() {
		g := b.MirrorStatus()
		g.Reason = strings.ReplaceAll(g.Reason, "\n", "; ")
		if w := s.watch; w != nil {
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
	// LogBegin and NeededFrom are as in protocol.Holdings.
	LogBegin   int64 `json:"logBegin"`
	NeededFrom int64 `json:"neededFrom"`
}

func (s *Site) finishMirror(ctx context.Context, c *controller.Controller, h protocol.LeadMirrorHeader) (any, error) {
	for _, b := range s.mirroredBrokers() {
		if b.Config().Identity.Name != h.Group {
			continue
		}
		if !h.Force {
			if err := b.Mirror().Finish(ctx); err != nil {
				return nil, fmt.Errorf("copy the rest of %s: %w", h.Group, err)
			}
		}
		f := finished{MirrorGroup: b.MirrorStatus(), Server: strconv.FormatUint(c.ID(), 36)}
		f.LogBegin, f.NeededFrom = b.Mirror().OldMessages()
		return f, nil
	}
	return nil, errNoMirrorBroker
}

// leadMirror changes the phase of a group, at the leader of the controllers.
func (s *Site) leadMirror(ctx context.Context, c *controller.Controller, h protocol.LeadMirrorHeader) (any, error) {
	client := remoting.NewClient(nil, s.deps.Key.Dial, s.deps.Wire())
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
	before := g.Phase
	switch g.Undo = h.Undo; h.Phase {
	case protocol.MirrorFollowing, protocol.MirrorForwarding, protocol.MirrorUndoing, protocol.MirrorForgotten:
		switch g.Phase = h.Phase; h.Phase {
		case protocol.MirrorForwarding:
			err = s.copyMetadata(ctx, c) // clients need their users from now on
		case protocol.MirrorForgotten:
			err = s.checkLeftSource(ctx, g.Name)
		}
		if err == nil {
			err = c.ChangeMirror(ctx, g)
		}
	case protocol.MirrorPromoted, "":
		err = (&promotion{s, c, client, h}).run(ctx, g)
	default:
		err = protocol.Errorf(protocol.InvalidParameter, "a mirror has no phase %.40q", h.Phase)
	}
	if now := c.Mirror().Group(h.Group); now != nil && now.Phase != before {
		s.deps.Logger.Info("the cut-over of a group has a new phase", "group", h.Group, "phase", now.Phase, "forced", now.Forced, events.Mirror.Attr())
	}
	return s.Status(), err
}

// askMirror sends a request to a server of the mirror, and decodes the body of the response.
func askMirror[T any](ctx context.Context, client *remoting.Client, addr string, code int32, h protocol.LeadMirrorHeader) (body T, err error) {
	resp, err := response.Check(client.Call(ctx, addr, &remoting.Command{Code: code, Header: header.Of(&h)}))
	if err != nil {
		return body, err
	}
	err = json.Unmarshal(resp.Body, &body)
	return body, err
}
