// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auditroute

import (
	"encoding/json"
	"strconv"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// perObject returns a copy of a request's entry for each topic or group in a list of deletions. One entry could hold
// only the first names, so a search for the others would find nothing. For all other requests, and for an invalid list,
// perObject returns only e.
func perObject(e audit.Entry, req *remoting.Command) []audit.Entry {
	var list protocol.DeletionList
	switch req.Code {
	case protocol.DeleteTopicInBrokerList:
		var body protocol.DeleteTopicListBody
		if javajson.UnmarshalUntrusted(req.Body, &body) == nil {
			list = body.TopicList
		}
	case protocol.DeleteSubscriptionGroupList:
		var body protocol.DeleteGroupListBody
		if javajson.UnmarshalUntrusted(req.Body, &body) == nil {
			list = body.GroupNameList
			e.Details, _ = json.Marshal(map[string]string{"cleanOffset": strconv.FormatBool(body.CleanOffset)})
		}
	}
	names, err := list.Names()
	if err != nil {
		return []audit.Entry{e}
	}
	entries := make([]audit.Entry, len(names))
	for i, name := range names {
		entries[i] = e
		entries[i].Object = name
	}
	return entries
}
