// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// translation translates one request and its response. It implements remoting.Editor.
type translation struct {
	edge      *Edge // may be nil
	namespace string
	entry     *entry
	next      remoting.Editor // edits the response afterwards; may be nil
	// keepFull is true if the client has written a full name itself, and so expects full names in the response.
	keepFull bool
	err      error // the first name that is too long
}

// request replaces the fields and the body of the request.
//
// Several brokers can share one port, and then all of them get some requests, such as heartbeats (see package
// listener). So this method, and the functions that it calls, must never overwrite the bytes of the original request.
func (t *translation) request(x *remoting.Exchange) error {
	req := &x.Request
	if t.entry.listsAll {
		req.Fields = withoutPaging(req.Fields)
	}
	group := req.Fields.Text("consumerGroup")
	req.Fields = slices.Clone(req.Fields)
	for i := range req.Fields {
		f := &req.Fields[i]
		switch kind := t.entry.fields[string(f.Key)]; kind {
		case notName:
		case properties:
			f.Value = fullProperties(t.namespace, f.Value)
		default:
			f.Value = []byte(t.fullField(kind, string(f.Value), group))
		}
	}
	if t.entry.request == nil || t.err != nil {
		return t.err
	}
	err := t.entry.request(t, x)
	return cmp.Or(err, t.err)
}

// fullField returns the translated value of a header field. group is the consumer group of the request, as the client
// has written it.
func (t *translation) fullField(kind fieldKind, value, group string) string {
	switch kind {
	case topicName:
		t.topicOfGroup(&value, group)
	case topicOrTemplate:
		if value != protocol.TopicDefault && value != protocol.TopicOldDefault {
			t.topic(&value)
		}
	case groupName:
		t.group(&value)
	case producerGroupName:
		t.producerGroup(&value)
	case topicList:
		return eachInList(value, ";", t.topic)
	case groupList:
		return eachInList(value, ",", t.group)
	}
	return value
}

// eachInList returns a list of names, after change has been applied to each name.
func eachInList(list, separator string, change func(*string)) string {
	names := strings.Split(list, separator)
	for i := range names {
		change(&names[i])
	}
	return strings.Join(names, separator)
}

// topic replaces the name of a topic in the request by its full name.
func (t *translation) topic(name *string) { t.topicOfGroup(name, "") }

// topicOfGroup is like topic, for a name that may be that of a POP retry topic of the group.
func (t *translation) topicOfGroup(name *string, group string) {
	t.replace(name, fullTopicOfGroup(t.namespace, group, *name))
	t.err = cmp.Or(t.err, CheckTopicLength(*name))
}

// group replaces the name of a consumer group in the request by its full name.
func (t *translation) group(name *string) {
	t.replace(name, Full(t.namespace, *name))
	t.err = cmp.Or(t.err, CheckGroupLength(*name))
}

// producerGroup replaces the name of a producer group in the request by its full name.
func (t *translation) producerGroup(name *string) { t.replace(name, Full(t.namespace, *name)) }

func (t *translation) replace(name *string, full string) {
	if full != "" && full == *name {
		t.keepFull = true
	}
	*name = full
}

// short returns a name as the client expects it in the response.
func (t *translation) short(name string) string {
	if t.keepFull {
		return name
	}
	return Short(t.namespace, name)
}

// Edit returns the response with short names. Errors keep their full names, which tell an operator what to look for.
func (t *translation) Edit(resp *remoting.Command) (*remoting.Command, func()) {
	resp, release := t.response(resp)
	if t.next == nil {
		return resp, release
	}
	resp, releaseNext := t.next.Edit(resp)
	switch {
	case release == nil:
		return resp, releaseNext
	case releaseNext == nil:
		return resp, release
	}
	return resp, func() {
		releaseNext()
		release()
	}
}

func (t *translation) response(resp *remoting.Command) (edited *remoting.Command, release func()) {
	switch {
	case resp.Code != protocol.Success || resp.BodyLen() == 0:
		return resp, nil
	case t.entry.returnsMessages && !t.keepFull:
		return withShortRecords(t.namespace, resp)
	case t.entry.response == nil:
		return resp, nil
	}
	body, err := t.entry.response(t, resp.Body)
	if err != nil {
		return failure(err), nil
	}
	own := *resp
	own.Body = body
	if t.entry.listsAll { // the header describes the pages of the whole table
		own.Header = nil
		own.Fields = nil
	}
	return &own, nil
}

// failure returns the response that replaces one that cannot be translated.
func failure(err error) *remoting.Command {
	remark := fmt.Sprintf("remove the namespace from the response: %v", err)
	return &remoting.Command{Code: protocol.SystemError, Remark: remark}
}

// withoutPaging returns a copy of the fields that asks for a whole table. The pages of a table count the entries of
// all namespaces, so a client could not follow them.
func withoutPaging(fields header.Fields) header.Fields {
	return slices.DeleteFunc(slices.Clone(fields), func(f header.Field) bool {
		switch string(f.Key) {
		case "topicSeq", "maxTopicNum", "groupSeq", "maxGroupNum", "dataVersion", "after":
			return true
		}
		return false
	})
}
