// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// InFlight reports whether an acknowledgement has the current receipt handle of a delivered message.
func (s *Service) InFlight(h *protocol.AckHeader) bool {
	k, handle, err := parse(h)
	if err != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.table.get(k)
	if q == nil {
		return false
	}
	_, state := q.find(h.Offset, handle.PopTime)
	return state == current
}
