// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package contract_test

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// joinCoordinated gives the group a member like one of Kafka's, whose session outlasts all events.
func joinCoordinated(s *subject) {
	const join = `{"group":%q,"sessionMillis":1800000,"protocolType":"consumer","protocols":[{"name":"range"}]}`
	var joined *protocol.JoinedGroup
	s.check(retry(func() error { // The name servers may not list the master yet.
		resp, err := admin.SuccessOf(s.call(protocol.JoinGroup, nil, fmt.Appendf(nil, join, s.name)...), nil)
		if err == nil {
			joined, err = admin.Read[protocol.JoinedGroup](resp, "the generation")
		}
		return err
	}))
	member := fmt.Appendf(nil, `{"group":%q,"id":%q,"generation":%d}`, s.name, joined.ID, joined.Generation)
	s.ask(protocol.SyncGroup, nil, member...)
	s.saved = fields{"member": member}
}

func (s *subject) coordinatedHeartbeat() string {
	resp := s.call(protocol.GroupHeartbeat, nil, s.saved["member"].([]byte)...)
	return protocol.ResponseName(resp.Code) + resp.Remark
}

// notedOffset returns the body of a request about the offset 0, at which a group also starts after a deletion of its topic.
func notedOffset(s *subject, note string) []byte {
	return fmt.Appendf(nil, `{"group":%q,"offsets":[{"topic":%[1]q,"queueId":0,"offset":0,"note":%q}]}`, s.name, note)
}

func commitNote(s *subject) { s.ask(protocol.CommitOffsets, nil, notedOffset(s, "stream time")...) }

func hasNote(s *subject) string {
	return s.mentions("stream time", protocol.FetchOffsets, nil, notedOffset(s, "")...)
}
