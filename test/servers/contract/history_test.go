// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package contract_test

import (
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// consumed returns the offsets that the group has consumed according to its history.
func consumed(s *subject) string {
	resp := s.ask(protocol.GetGroupHistory, fields{"from": 0, "until": time.Now().UnixMilli()})
	history, err := admin.Read[protocol.GroupHistory](resp, "the history")
	s.check(err)
	var all []protocol.OffsetRange
	for _, q := range history.Queues {
		all = append(all, q.Consumed...)
		if q.Deleted > 0 {
			return fmt.Sprint(q.Deleted, " deleted messages")
		}
	}
	return fmt.Sprint(all)
}
