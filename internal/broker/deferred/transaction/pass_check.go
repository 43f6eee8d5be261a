// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"math/rand/v2"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SpansNamespaces reports whether a producer group is known to be used with topics of another namespace than its own.
func (m *Manager) SpansNamespaces(producerGroup string) bool {
	m.senders.mu.Lock()
	defer m.senders.mu.Unlock()
	return m.senders.inNamespace[producerGroup]
}

// PassCheck sends a check of another master to a producer of this broker. It chooses the producer as it does
// for its own first check. If no producer gets the check, the master repeats it later.
func (m *Manager) PassCheck(h *protocol.CheckTransactionHeader, record []byte) {
	var half message.Record
	if _, err := message.DecodeRecord(record, &half, false); err != nil {
		return
	}
	name, _ := message.FindProperty(half.Properties, message.PropProducerGroup)
	a := &about{group: string(name), topic: string(half.Topic)}
	conns := slices.DeleteFunc(slices.Clone(m.cfg.Producers(a.group)), func(p group.Peer) bool {
		return p.Backlogged() || (m.cfg.MayCheck != nil && !m.cfg.MayCheck(p, a.topic))
	})
	conns = m.closest(a, half.BornHost, 0, m.inNamespaceOf(a, conns))
	if len(conns) > 0 {
		_ = conns[rand.IntN(len(conns))].CheckTransaction(h, record)
	}
}
