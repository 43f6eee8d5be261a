// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MirrorSite is a mirror that is to be promoted.
type MirrorSite struct {
	Site   protocol.Site
	Source []string               // name servers of its source
	Groups []protocol.MirrorGroup // of each group the copy that is furthest, sorted by name
	Silent error                  // names the servers that do not respond

	conn       *admin.Conn
	responding []string               // servers
	copies     []protocol.MirrorGroup // at all servers
	fault      error                  // why groups, users or settings are not copied
	undo       protocol.MirrorUndo
}

// ReadMirrorSite asks all servers of a mirror what they have copied.
func ReadMirrorSite(ctx context.Context, a *admin.Conn) (*MirrorSite, error) {
	m := &MirrorSite{conn: a}
	return m, m.read(ctx)
}

func (m *MirrorSite) read(ctx context.Context) error {
	report, err := ReportMirror(ctx, m.conn, "")
	if errors.Is(err, ErrNoMirror) {
		return errors.New("this cluster mirrors no broker group: give the name servers of the servers that run with --mirror")
	} else if err != nil {
		return err
	}
	if len(report.Copies) == 0 { // then each server has a fault, but only the leader of the controllers knows the cause
		err := errors.New("the mirror has copied no broker group yet")
		for _, f := range report.Faults {
			err = fmt.Errorf("%w; server %s: %s", err, f.Server, f.Reason)
		}
		return err
	}
	*m = MirrorSite{conn: m.conn, Source: report.Source, undo: report.undo}
	for _, c := range report.Copies {
		if m.copies = append(m.copies, c.MirrorGroup); !slices.Contains(m.responding, c.Server) {
			m.responding = append(m.responding, c.Server)
		}
	}
	m.Site.NameServers = slices.Clone(m.responding)
	for _, f := range report.Faults {
		if err := fmt.Errorf("the mirror at %s: %s", f.Server, f.Reason); slices.Contains(m.responding, f.Server) {
			m.fault = err
		} else {
			m.Silent, m.Site.NameServers = errors.Join(m.Silent, err), append(m.Site.NameServers, f.Server)
		}
	}
	for _, g := range m.copies {
		switch i := slices.IndexFunc(m.Groups, func(other protocol.MirrorGroup) bool { return other.Name == g.Name }); {
		case i < 0:
			m.Groups = append(m.Groups, g)
		case isPromoted(g), !isPromoted(m.Groups[i]) && g.CompleteUntil > m.Groups[i].CompleteUntil:
			m.Groups[i] = g
		}
	}
	return nil
}

func isPromoted(g protocol.MirrorGroup) bool { return g.State == protocol.MirrorPromoted }

// Unpromoted returns the groups that do not lead yet.
func (m *MirrorSite) Unpromoted() []protocol.MirrorGroup {
	return slices.DeleteFunc(slices.Clone(m.Groups), isPromoted)
}

// change changes the phase of a group. After a promotion, it returns when the group has a master.
func (m *MirrorSite) change(ctx context.Context, h protocol.LeadMirrorHeader) error {
	attempt := 0
	return persist(ctx, func() error {
		addr := m.responding[attempt%len(m.responding)]
		attempt++
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second) // the server gives up before, with the reason
		defer cancel()
		req := &remoting.Command{Code: protocol.LeadMirror, Header: header.Of(&h)}
		if _, err := admin.SuccessOf(m.conn.CallUntilDone(ctx, addr, req)); err != nil {
			return fmt.Errorf("change the mirror of %s to %s: %w", h.Group, h.Phase, err)
		}
		return nil
	})
}

// Force makes all groups lead with the messages that they have. It sends nothing to the source, and can be repeated.
func (m *MirrorSite) Force(ctx context.Context) (err error) {
	for _, g := range m.Groups {
		err = errors.Join(err, m.change(ctx, protocol.LeadMirrorHeader{Group: g.Name, Phase: protocol.MirrorPromoted, Force: true}))
	}
	return err
}

// Group returns the copy of a group that is furthest.
func (m *MirrorSite) Group(name string) (g protocol.MirrorGroup, ok bool) {
	if i := slices.IndexFunc(m.Groups, func(g protocol.MirrorGroup) bool { return g.Name == name }); i >= 0 {
		return m.Groups[i], true
	}
	return g, false
}

// Forget stops the copy of a group that has left the source. The servers keep its stores.
func (m *MirrorSite) Forget(ctx context.Context, group string) error {
	if err := m.change(ctx, protocol.LeadMirrorHeader{Group: group, Phase: protocol.MirrorForgotten}); err != nil {
		return err
	}
	return persist(ctx, func() error {
		err := m.read(ctx)
		if _, copied := m.Group(group); err == nil && copied {
			return fmt.Errorf("a server of the mirror still has %s: see 'goddard mirror status'", group)
		}
		return err
	})
}

// QueueEnd is where the copy of a queue has ended. The offsets from there on belong to other messages than at the source.
type QueueEnd struct {
	Topic  string `json:"topic"`
	Broker string `json:"broker"`
	Queue  int32  `json:"queue"`
	End    int64  `json:"end"`
}

// QueueEnds returns the ends that the queues had at the last promotion.
func (m *MirrorSite) QueueEnds(ctx context.Context) (ends []QueueEnd, err error) {
	for _, g := range m.Groups {
		for after := ""; ; {
			var page *protocol.PromotedQueues
			if err := persist(ctx, func() error {
				master, err := ownMaster(ctx, m.conn, g.Name)
				if err != nil {
					return err
				}
				req := &remoting.Command{Code: protocol.GetPromotedQueues}
				req.Fields.Add("after", after)
				resp, err := m.conn.Ask(ctx, master.Addr, req)
				if err == nil {
					page, err = admin.Read[protocol.PromotedQueues](resp, "the queue ends")
				}
				return err
			}); err != nil {
				return nil, fmt.Errorf("ask %s for its queue ends: %w", g.Name, err)
			}
			for _, topic := range admin.SortedKeys(page.Ends) {
				for queue, end := range page.Ends[topic] {
					ends = append(ends, QueueEnd{topic, g.Name, int32(queue), end})
				}
			}
			if after = page.Next; after == "" {
				break
			}
		}
	}
	return ends, nil
}
