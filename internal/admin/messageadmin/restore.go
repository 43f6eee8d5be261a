// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Reasons why a Restorer does not send a message.
var (
	ErrExists   = errors.New("the cluster has this message")
	ErrReplaced = errors.New("the compacted topic has a newer value of its key")
	ErrInternal = errors.New("the message was delayed, timed, part of a transaction, a retry or a dead letter")
)

// Restorer sends messages to their topics that a broker has removed from its log.
type Restorer struct {
	*resending
	earlier map[string]bool // ids of the messages of compacted topics that Restore has got. Their copies are no newer values
}

// NewRestorer returns a Restorer. With dryRun, it sends nothing.
func NewRestorer(a *admin.Conn, dryRun bool) *Restorer {
	return &Restorer{newResending(a, &ResendJob{ToTopic: true, DryRun: dryRun}), map[string]bool{}}
}

// Restore sends a message. It is called in the order of the log. The error is one that would also affect the next message.
func (r *Restorer) Restore(ctx context.Context, m *Stored) (Resent, error) {
	clear(r.routes) // a master may have changed
	done := Resent{Stored: m, Topic: string(m.Topic)}
	if done.Err = r.check(ctx, m); done.Err == nil && !r.job.DryRun {
		done.Err = r.send(context.WithoutCancel(ctx), &done)
	}
	if err := done.Err; err != nil && !aboutMessage(err) && !errors.Is(err, ErrExists) && !errors.Is(err, ErrReplaced) && !errors.Is(err, ErrInternal) {
		return done, fmt.Errorf("send message %s again: %w", m.ID(), err)
	}
	return done, nil
}

// send sends the copy of a message, and adds its place to done.
func (r *Restorer) send(ctx context.Context, done *Resent) error {
	copied, err := r.prepare(ctx, admin.Broker{}, done.Stored)
	if err != nil {
		return err
	}
	err = r.sender.sendAlone(ctx, copied)
	done.To, done.Code = copied.at, copied.code
	return err
}

// check returns an error if a message should not be restored.
func (r *Restorer) check(ctx context.Context, m *Stored) error {
	topic := string(m.Topic)
	if protocol.IsSystemTopic(topic) || protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) {
		return fmt.Errorf("%w (topic %q)", ErrInternal, m.Origin())
	}
	found, err := ByKey(ctx, r.a, admin.Target{}, KeyQuery{Topic: topic, Key: m.ID(), Unique: true, Max: 1})
	if err == nil {
		err = r.checkKey(ctx, m)
	}
	if len(found) > 0 {
		return ErrExists
	}
	return err
}

// checkKey returns ErrReplaced if the copy of a message would replace a newer value in a compacted topic.
func (r *Restorer) checkKey(ctx context.Context, m *Stored) error {
	topic := string(m.Topic)
	if keys, err := r.keysOf(ctx, topic); keys.places == nil || len(m.Keys()) == 0 {
		return err
	}
	r.earlier[m.ID()] = true
	for _, word := range m.Keys() { // the index has each word, and the newest messages with one word may have other keys
		values, err := ByKey(ctx, r.a, admin.Target{}, KeyQuery{Topic: topic, Key: word})
		if err != nil {
			return err
		}
		for _, v := range slices.DeleteFunc(values, func(v *Stored) bool { return v.Property(message.PropKeys) != m.Property(message.PropKeys) }) {
			if v.StoreTimestamp > m.StoreTimestamp && !r.earlier[v.ID()] {
				return ErrReplaced
			}
		}
	}
	return nil
}
