// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// This file keeps the metadata of the cluster (package metadata) in the raft log, and serves CONTROLLER_CHANGE_METADATA
// (900110), which only Goddard has. No request returns entries of the metadata, because each server reads them from its
// own controller.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Metadata is the part of the State that holds topics, consumer groups, settings and users. See package metadata.
type Metadata struct {
	Table metadata.Table `json:"table"`
	// Recent lists the ids of the last changes. A server repeats a change if the leader fails before it responds, and
	// the change must still take effect only once.
	Recent []uint64 `json:"recent"`
}

// maxRecent is the number of ids in Metadata.Recent.
const maxRecent = 1000

// ChangeMetadata is the event that changes the metadata. The first such event creates the table.
type ChangeMetadata struct {
	// ID is a random number that is the same in each repetition of a change.
	ID uint64 `json:"id"`
	metadata.Change
}

// applied returns the revision of the table, and reports whether the recent change with the given id has taken effect.
// m may be nil.
func (m *Metadata) applied(id uint64) (revision int64, ok bool) {
	if m == nil {
		return 0, false
	}
	return m.Table.Revision(), slices.Contains(m.Recent, id)
}

// changeMetadata applies a ChangeMetadata event, unless it is a repetition.
func (s *State) changeMetadata(e *ChangeMetadata) error {
	if s.Metadata == nil {
		s.Metadata = new(Metadata)
		s.RefuseOlder = "3" // the data format that has added the field
	}
	m := s.Metadata
	if _, ok := m.applied(e.ID); ok {
		return nil
	}
	before := m.Table.Revision()
	err := m.Table.Apply(&e.Change)
	if m.Table.Revision() != before {
		m.Recent = append(m.Recent[max(len(m.Recent)+1-maxRecent, 0):], e.ID)
	}
	return err
}

// These times count from the moment at which this server joins a cluster that has no metadata yet.
const (
	// undecidedFor is how long the server waits for the metadata. After that, it decides changes alone until the
	// cluster has some.
	undecidedFor = 3 * time.Second
	// foundersWait is how long the leader waits for the other servers that took part in creating the cluster, before it
	// creates the metadata.
	foundersWait = 10 * time.Second
)

// sharedMetadata gives this server access to the metadata in the State, and has the leader decide changes of it.
type sharedMetadata struct {
	view      *view
	consensus *consensus
	proposer  *proposer
	forwards  *remoting.Client
	gate      router.Gate
	received  *atomic.Int64 // The same counter as inbox.received.
	wake      wakeup        // It is signaled when the metadata may have changed.

	// The remaining fields belong to the goroutine of consensus.

	// changes holds the callbacks that wait for each pending change. The key is ChangeMetadata.ID.
	changes map[uint64][]func(*remoting.Command)
	// growth is the number of bytes by which the pending changes enlarge the metadata. See metadata.Table.Admit.
	growth int
}

// wakeup is a channel with room for one signal. Signals that arrive before the reader wakes up count as one.
type wakeup chan struct{}

// signal wakes the reader. It does not block.
func (w wakeup) signal() {
	select {
	case w <- struct{}{}:
	default:
	}
}

// MetadataChanged implements metadata.Cluster.
func (c *Controller) MetadataChanged() <-chan struct{} { return c.metadata.wake }

// MetadataSince implements metadata.Cluster.
func (c *Controller) MetadataSince(source string, revision int64) (metadata.Update, error) {
	return c.metadata.since(source, revision)
}

// ChangeMetadata implements metadata.Cluster.
func (c *Controller) ChangeMetadata(ctx context.Context, change *metadata.Change) (int64, error) {
	return c.metadata.change(ctx, change)
}

// since returns the update for a copy of the metadata that has the given source and revision.
func (md *sharedMetadata) since(source string, revision int64) (metadata.Update, error) {
	md.view.mu.Lock()
	defer md.view.mu.Unlock()
	switch {
	case md.view.joinedAt.IsZero():
		return metadata.Update{}, metadata.ErrUnavailable
	case md.view.state.Metadata != nil:
	case source == md.view.state.ID:
		// The caller has had metadata of this cluster before, so this controller is still reading its raft log.
		return metadata.Update{}, metadata.ErrUnavailable
	case time.Since(md.view.joinedAt) < undecidedFor:
		time.AfterFunc(undecidedFor-time.Since(md.view.joinedAt), md.wake.signal)
		return metadata.Update{}, metadata.ErrUnavailable
	default:
		return metadata.Update{}, metadata.ErrNotShared
	}
	if source != md.view.state.ID {
		revision = 0
	}
	u := md.view.state.Metadata.Table.Since(revision)
	u.Source = md.view.state.ID
	return u, nil
}

// BrokerGroups implements metadata.Cluster.
func (c *Controller) BrokerGroups() map[string]string {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	servers := make(map[string]bool, len(c.view.state.Nodes))
	for _, n := range c.view.state.Nodes {
		servers[nodeName(n.ID)] = true
	}
	groups := make(map[string]string, len(c.view.state.Groups))
	for _, g := range c.view.state.Groups {
		if slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return servers[r.Server] }) {
			groups[g.Name] = g.Cluster
		}
	}
	return groups
}

// MasterReplaced implements metadata.Cluster. Elections and changes of the metadata are events of one raft log, so the
// State has every election that came before the last change of its metadata.
func (c *Controller) MasterReplaced(group string) bool {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	return c.view.state.masterReplaced(group, c.view.id)
}

// masterReplaced reports whether the broker group exists, and has no master on the server with the given id.
func (s *State) masterReplaced(group string, server uint64) bool {
	g := s.Group(group)
	if g == nil {
		return false
	}
	master := g.Replica(g.Master)
	if master == nil {
		return true
	}
	if master.Server == nodeName(server) {
		return false
	}
	node := s.ServerOf(master)
	return node == nil || node.ID != server
}

// FinishedFormat implements metadata.Cluster.
func (c *Controller) FinishedFormat() int {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	return c.view.state.Format
}

// FormerSources implements metadata.Cluster.
func (c *Controller) FormerSources() []string {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	return c.view.state.clusterIDs()[1:]
}

// leaderlessFor is how long a change of the metadata waits for a leader. The election of a leader takes less time.
const leaderlessFor = 2500 * time.Millisecond

// change has the leader decide a change, and returns the new revision of the table. It repeats the request until it has
// a decision, ctx ends, or there has been no leader for leaderlessFor.
func (md *sharedMetadata) change(ctx context.Context, change *metadata.Change) (int64, error) {
	e := &ChangeMetadata{ID: cmp.Or(change.Request, rand.Uint64()), Change: *change}
	body, err := json.Marshal(e)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", metadata.ErrInvalid, err)
	}
	if len(body) > metadata.MaxChange || bytes.Count(body, []byte("{")) > maxObjects {
		return 0, fmt.Errorf("%w: it has more than %d MiB or %d objects: make it in several parts", metadata.ErrInvalid,
			metadata.MaxChange>>20, maxObjects)
	}
	perMiB := time.Duration(len(body)>>20) * time.Second
	for led := time.Now(); ; {
		if resp := md.askLeaderToChange(ctx, e, body, forwardTimeout+perMiB); resp != nil && isDecision(resp) {
			return changeResult(resp)
		}
		sleep.For(ctx, tick)
		md.view.mu.Lock()
		revision, applied := md.view.state.Metadata.applied(e.ID)
		if md.view.hasLeaderLocked() {
			led = time.Now()
		}
		md.view.mu.Unlock()
		switch {
		case applied: // The change has taken effect, and only the response was lost.
			return revision, nil
		case ctx.Err() != nil, time.Since(led) > leaderlessFor+perMiB:
			return 0, metadata.ErrUnavailable
		}
	}
}

// askLeaderToChange sends the event e to the leader, and returns the response, or nil if there is none. body is the
// JSON encoding of e.
func (md *sharedMetadata) askLeaderToChange(
	ctx context.Context, e *ChangeMetadata, body []byte, timeout time.Duration,
) *remoting.Command {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	md.view.mu.Lock()
	self := md.view.isLeader
	leader := md.view.leaderAddrLocked()
	cluster := md.view.state.ID
	md.view.mu.Unlock()
	if !self {
		if leader == "" {
			return nil
		}
		req := &remoting.Command{Code: protocol.ControllerChangeMetadata, Body: body}
		req.Fields.Add(protocol.ControllerClusterField, cluster)
		resp, _ := md.forwards.Call(ctx, leader, req)
		return resp
	}
	answer := make(chan *remoting.Command, 1)
	if !md.proposeMetadata(e, func(resp *remoting.Command) { answer <- resp }) {
		return nil
	}
	select {
	case resp := <-answer:
		return resp
	case <-ctx.Done():
		return nil
	}
}

// refusedChange is an error of metadata.Table.Apply that the leader has sent in a response.
type refusedChange struct {
	text  string
	cause error
}

// Error returns the text of the error as the leader has sent it.
func (e refusedChange) Error() string { return e.text }

// Unwrap returns metadata.ErrConflict or metadata.ErrInvalid.
func (e refusedChange) Unwrap() error { return e.cause }

// changeResult returns the revision and the error in the leader's response to a change.
func changeResult(resp *remoting.Command) (int64, error) {
	var h protocol.ChangeMetadataResponse
	switch err := header.Decode(resp.Fields, &h); {
	case err != nil || h.Refusal == "":
		return h.Revision, err
	case h.Conflict:
		return h.Revision, refusedChange{h.Refusal, metadata.ErrConflict}
	}
	return h.Revision, refusedChange{h.Refusal, metadata.ErrInvalid}
}

// maxObjects is the highest number of JSON objects in one change. A limit is needed because an empty object has two
// bytes of text, but needs far more memory when it is decoded.
const maxObjects = 400_000

// changeMetadataRequest serves CONTROLLER_CHANGE_METADATA (900110). Servers send this request to the leader.
func (md *sharedMetadata) changeMetadataRequest(x *remoting.Exchange) (*remoting.Command, error) {
	body := x.Request.Body
	e := new(ChangeMetadata)
	if len(body) > metadata.MaxChange || bytes.Count(body, []byte("{")) > maxObjects || json.Unmarshal(body, e) != nil {
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest,
			"the body is not a change of metadata, or is too large")
	}
	if refusal := md.protectSecretKeys(x, e); refusal != nil {
		return refusal, nil
	}
	size := int64(len(body))
	// The other half of the limit is reserved for raft messages.
	if md.received.Add(size) <= maxReceived/2 {
		reply := x.ReplyTo()
		respond := func(resp *remoting.Command) {
			md.received.Add(-size)
			reply.Send(resp)
		}
		if md.proposeMetadata(e, respond) {
			return nil, nil
		}
	}
	md.received.Add(-size)
	return nil, errBusy
}

// proposeMetadata proposes an event, and later passes the response to done. It does not block. If the goroutine of
// consensus is too busy, it returns false and never calls done.
//
// A repeated event is not appended to the raft log again. A large event can keep slow controllers so busy that its
// sender gives up waiting, or that they elect another leader. Each further copy of the event would have the same
// effect.
func (md *sharedMetadata) proposeMetadata(e *ChangeMetadata, done func(*remoting.Command)) bool {
	return md.consensus.tryCall(func() {
		if md.view.state.Metadata == nil {
			done(respond(nil, errNotLeader))
			return
		}
		md.changes[e.ID] = append(md.changes[e.ID], done)
		if len(md.changes[e.ID]) > 1 {
			return
		}
		respond := func(r Result) {
			for _, done := range md.changes[e.ID] {
				done(md.changeResponse(r.Err))
			}
			delete(md.changes, e.ID)
		}
		// When the lead is confirmed, all events of earlier leaders have been applied, so a repetition is recognized.
		md.consensus.confirm(func(leads bool) {
			if _, applied := md.view.state.Metadata.applied(e.ID); applied || (leads && e.Empty()) {
				respond(Result{})
			} else if leads {
				md.proposeAdmitted(e, respond)
			} else {
				respond(Result{Err: errNotLeader})
			}
		})
	})
}

// changeResponse returns the response to a change of the metadata. err is the outcome of the change.
func (md *sharedMetadata) changeResponse(err error) *remoting.Command {
	h := &protocol.ChangeMetadataResponse{Conflict: errors.Is(err, metadata.ErrConflict)}
	if err != nil && !h.Conflict && !errors.Is(err, metadata.ErrInvalid) {
		return respond(nil, err)
	}
	h.Revision = md.view.state.Metadata.Table.Revision()
	if err != nil {
		h.Refusal = err.Error()
	}
	return &remoting.Command{Fields: header.Collect(header.Of(h))}
}
