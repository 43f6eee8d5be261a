// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package contract_test

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// joinCoordinated gives a group a member like one of Kafka's, whose session outlasts all events.
func joinCoordinated(s *subject) {
	const join = `{"group":%q,"sessionMillis":1800000,"protocolType":"consumer","protocols":[{"name":"range"}]}`
	group := s.coordinatedHere()
	var joined *protocol.JoinedGroup
	s.check(retry(func() error { // The name servers may not list the master yet.
		resp, err := admin.SuccessOf(s.call(protocol.JoinGroup, nil, fmt.Appendf(nil, join, group)...), nil)
		if err == nil {
			joined, err = admin.Read[protocol.JoinedGroup](resp, "the generation")
		}
		return err
	}))
	member := fmt.Appendf(nil, `{"group":%q,"id":%q,"generation":%d}`, group, joined.ID, joined.Generation)
	s.ask(protocol.SyncGroup, nil, member...)
	s.saved = fields{"member": member}
}

// coordinatedHere returns the name of a group that the master under test coordinates.
func (s *subject) coordinatedHere() string {
	all, err := s.admin.Masters(s.t.Context(), admin.Target{})
	s.check(err)
	masters := coordinator.Masters{}
	for _, m := range all {
		masters[m.Name] = m.Addr
	}
	for i := 0; ; i++ {
		if group := fmt.Sprint(s.name, "-", i); masters.Of(group) == s.master.Name {
			return group
		}
	}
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
