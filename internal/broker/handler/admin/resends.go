// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Which dead letters were sent again: GET_RESENDS (900113) and ADD_RESENDS (900114), both Goddard only. The lists are in the metadata and
// in the learnt facts, so every console and tool sees the same ones. CLAIM_RESEND (902160, Goddard only) reserves dead
// letters for a resend.

package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ResendHandler serves the requests listed above, on the admin pool.
type ResendHandler struct {
	Broker  string
	Sharing *Sharing
	Topics  *topic.Table
	Store   *store.Store
	Learnt  *learnt.Table

	claims claimTable
	adding vsync.Mutex // is held while blocks are read and replaced
}

// resent is the value of an entry of the kind metadata.Resends.
type resent struct {
	Since int64 `json:"since"` // of the topic: a new one with the same name has the same offsets
	protocol.Resends
}

func (h *ResendHandler) key(topic string) string { return h.Broker + "/" + topic }

// topicOf returns the topic of a request.
func (h *ResendHandler) topicOf(x *remoting.Exchange) (string, error) {
	var req protocol.ResendsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return "", err
	}
	c := h.Topics.Get(req.Topic)
	if c == nil || !protocol.IsDeadLetterTopic(req.Topic) && req.Topic != protocol.TopicTransCheckMax {
		return "", noLetters(req.Topic)
	}
	return req.Topic, nil
}

func noLetters(name string) error {
	return protocol.Errorf(protocol.TopicNotExist, "this broker has no dead-letter topic %.200s", name)
}

func (h *ResendHandler) stored(c *topic.Config) (r resent, revision int64) {
	e, exists := h.Sharing.Store.Get(metadata.Resends, h.key(c.TopicName))
	if !exists || e.Decode(&r) != nil || r.Since != c.Since {
		r = resent{Since: c.Since}
	}
	return r, e.Revision
}

// packed returns the messages of a topic that were sent again, in the form of a response.
func (h *ResendHandler) packed(name string) protocol.Resends {
	c := h.Topics.Get(name)
	if c == nil {
		return protocol.Resends{}
	}
	// A range is in its block before it leaves the metadata, so the blocks are read last.
	r, _ := h.stored(c)
	for _, b := range h.blocksOf(name) {
		r.Blocks = append(r.Blocks, *b)
	}
	return r.Resends
}

// Of returns the messages of a topic that were sent again, all as ranges. It does not block.
func (h *ResendHandler) Of(name string) protocol.Resends {
	r := h.packed(name)
	r.Unpack()
	return r
}

// Get serves protocol.GetResends.
func (h *ResendHandler) Get(x *remoting.Exchange) (*remoting.Command, error) {
	name, err := h.topicOf(x)
	if err != nil {
		return nil, err
	}
	return handler.JSON(h.packed(name)), nil
}

// Claim serves protocol.ClaimResend.
func (h *ResendHandler) Claim(x *remoting.Exchange) (*remoting.Command, error) {
	name, err := h.topicOf(x)
	if err != nil {
		return nil, err
	}
	var claim protocol.ResendClaim
	if err := handler.DecodeBody(x, &claim); err != nil {
		return nil, err
	}
	if err := h.claims.Claim(name, claim, time.Now()); err != nil {
		return nil, err
	}
	// The list is read after the claim, so that it has all that the previous holder has sent.
	return handler.JSON(h.packed(name)), nil
}

// Add serves protocol.AddResends.
func (h *ResendHandler) Add(x *remoting.Exchange) (*remoting.Command, error) {
	var added protocol.Resends
	if err := handler.DecodeBody(x, &added); err != nil {
		return nil, err
	}
	if len(added.Ranges) > protocol.MaxResentRanges {
		return nil, protocol.Errorf(protocol.InvalidParameter, "%d ranges are too many, at most %d are accepted", len(added.Ranges), protocol.MaxResentRanges)
	}
	name, err := h.topicOf(x)
	if err != nil {
		return nil, err
	}
	all, err := h.Extend(h.Sharing.Running(), name, added.Ranges)
	if err != nil {
		return nil, err
	}
	return handler.JSON(all), nil
}

// Extend adds ranges to the list of a topic, and returns the new list. It blocks until that is stored.
func (h *ResendHandler) Extend(ctx context.Context, name string, added []protocol.ResentRange) (protocol.Resends, error) {
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	for {
		c := h.Topics.Get(name)
		if c == nil {
			return protocol.Resends{}, noLetters(name)
		}
		r, revision := h.stored(c)
		for _, one := range added {
			one.End = min(one.End, h.Store.NextOffset(name, one.QueueID))
			r.Add(one)
		}
		r.Ranges = slices.DeleteFunc(r.Ranges, func(one protocol.ResentRange) bool {
			low, _ := h.Store.QueueRange(name, one.QueueID)
			return one.End <= low
		})
		h.adding.Lock()
		err := h.addToBlocksLocked(name, r.Limit())
		h.adding.Unlock()
		if err != nil {
			return protocol.Resends{}, err
		}
		switch _, err := h.Sharing.Store.Change(ctx, metadata.Put(metadata.Resends, h.key(name), r).If(revision)); {
		case err == nil:
			return r.Resends, nil
		case !errors.Is(err, metadata.ErrConflict):
			return protocol.Resends{}, protocol.Errorf(protocol.SystemError, "%v", err)
		}
	}
}

// forget removes the lists of deleted topics. If that fails, Since tells a list from that of a new topic.
func (h *ResendHandler) forget(names []string) {
	var ops []metadata.Op
	for _, name := range names {
		if _, exists := h.Sharing.Store.Get(metadata.Resends, h.key(name)); exists {
			ops = append(ops, metadata.Drop(metadata.Resends, h.key(name)))
		}
	}
	if len(ops) > 0 {
		ctx, cancel := context.WithTimeout(h.Sharing.Running(), decideTimeout)
		defer cancel()
		_, _ = h.Sharing.Store.Change(ctx, ops...)
	}
}
