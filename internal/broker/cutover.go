// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"

	"github.com/goddard-mq/goddard/internal/broker/replica/cutover"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openCutover opens the fence and the promotions of the group.
func (b *Broker) openCutover(_ context.Context, d *Deps) (err error) {
	b.cutover, err = cutover.Open(cutover.Deps{
		Logger: b.log, FS: d.FS, Root: b.cfg.Load().Store.Root, Format: b.format, State: b.state, Store: b.store,
		Topics: b.topics, Offsets: b.offsets, Members: b.members, Locate: b.transactions.Locate,
		Promoted: func() protocol.Promotion {
			if b.mirror == nil {
				return protocol.Promotion{}
			}
			s := b.mirror.Standing()
			return protocol.Promotion{ID: s.PromotionID, Forced: s.Forced, At: s.End, CopiedUntil: b.mirror.Status().CompleteUntil}
		},
	})
	return err
}

// Fenced reports whether another site stores the messages of the broker's group.
func (b *Broker) Fenced() bool { return b.cutover.Fenced() }

// refusal returns why the broker must not change the progress of POP consumers now, or nil.
func (b *Broker) refusal() *protocol.Error {
	if refusal := b.role.Refusal(); refusal != nil {
		return refusal
	}
	return b.cutover.Refusal()
}
