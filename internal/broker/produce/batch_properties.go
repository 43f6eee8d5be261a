// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"bytes"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxSharedProperties is the number of properties of a batch request that its messages get at most.
const maxSharedProperties = 32

type property struct{ name, value []byte }

// sharedProperties returns the properties of a batch request that each of its messages gets. Tracing libraries put their context there.
// RocketMQ 4 copies all properties and RocketMQ 5 none, so other properties of applications count only for clients of version 4.
func sharedProperties(req *Request) (shared []property) {
	message.EachProperty(req.Properties, func(name, value []byte) bool {
		if message.IsTraceContext(name) || req.Version < protocol.V5_0_0 && isUserProperty(name) {
			shared = append(shared, property{name, value})
		}
		return len(shared) < maxSharedProperties
	})
	return shared
}

// isUserProperty reports whether a property means nothing to brokers and clients.
func isUserProperty(name []byte) bool {
	return !message.IsReserved(string(name)) && !bytes.HasPrefix(name, []byte("_")) && string(name) != message.PropOriginGroup
}

// shareProperties adds sharedProperties to the messages of a batch that have no value of their own. A batch that would exceed a limit with
// them stays as it is: tracing must not make a send fail.
func (s *sending) shareProperties() {
	shared, m := sharedProperties(&s.req), &s.message
	if len(shared) == 0 {
		return
	}
	limit := s.cfg.Store.BodyLimit()
	body, properties := make([]byte, 0, len(m.Body)), []byte(nil)
	err := message.EachBatchItem(m.Body, func(it message.BatchItem) error {
		properties = appendMissing(properties[:0], it.Properties, shared)
		if it.Properties = properties; len(properties) > s.cfg.Store.PropertyLimit() {
			return errBatchTooLarge
		}
		if body = message.AppendBatchItem(body, it); len(body) > limit {
			return errBatchTooLarge
		}
		return nil
	})
	if err == nil && checkItems(body, recordOverhead+len(m.Topic), limit+batchOverhead) == nil {
		m.Body = body
	}
}

// appendMissing appends the shared properties that are not among a message's own, and then its own, whose last separator may be missing.
func appendMissing(dst, own []byte, shared []property) []byte {
	for _, p := range shared {
		if _, found := message.FindProperty(own, string(p.name)); !found {
			dst = append(append(dst, p.name...), 0x01)
			dst = append(append(dst, p.value...), 0x02)
		}
	}
	return append(dst, own...)
}
