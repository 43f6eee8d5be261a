// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

// A copy is a stored message that a tool sends again, as in an import. Its properties can name queues and groups of
// the namespace from which it came. This file moves those names to the namespace of the topic that gets the copy.

import (
	"bytes"
	"slices"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// moveCopy changes the names in the properties of a request that sends a copy. It leaves other requests unchanged, and
// allocates nothing for them.
func (e *Edge) moveCopy(req *remoting.Command) {
	var topic []byte
	switch {
	case req.Code == protocol.SendMessageV2:
		topic, _ = req.Fields.Get("b")
	case req.Code == protocol.SendMessages && multisend.IsSeries(req.Body):
		topic, _ = req.Fields.Get(multisend.FieldTopic)
	default:
		return
	}
	source, named := req.Fields.Get(protocol.FieldCopyOf)
	if !named {
		source = topic
	}
	if (!bytes.Contains(topic, []byte(separator)) && !bytes.Contains(source, []byte(separator))) || e.Mode() == Off {
		return
	}
	if req.Code == protocol.SendMessages {
		req.Body = editSeries(req.Body, func(sent []byte) []byte { return movedProperties(sent, source, topic) })
		return
	}
	sent, _ := req.Fields.Get("i")
	moved := movedProperties(sent, source, topic)
	if bytes.Equal(moved, sent) {
		return
	}
	req.Fields = slices.Clone(req.Fields)
	for i, f := range req.Fields {
		if string(f.Key) == "i" {
			req.Fields[i].Value = moved
		}
	}
}

// movedProperties returns the properties that a copy from the topic source gets in topic. It returns those of any other
// message unchanged.
func movedProperties(sent, source, topic []byte) []byte {
	mark, _ := message.FindProperty(sent, message.PropCluster)
	if string(mark) != protocol.ResendAlways || !hasNames(sent) {
		return sent
	}
	if protocol.IsRetryTopic(string(topic)) || protocol.IsDeadLetterTopic(string(topic)) {
		return sent // The group must see the topic that it subscribes to, which can be in another namespace.
	}
	from := OfName(string(source))
	changed := false
	moved := appendProperties(nil, sent, OfName(string(topic)), func(to, name string) string {
		next := move(name, from, to)
		changed = changed || next != name
		return next
	})
	if !changed {
		return sent
	}
	return moved
}

// move returns what a name in a message becomes when the message is copied between namespaces. Either may be empty.
func move(name, from, to string) string {
	own := OfName(name)
	switch {
	case to == "":
		return Short(from, name)
	case from == "": // A "%" is part of the name, as in the queues of MQTT.
		return Full(to, name)
	case own == to, own == "" && from == to:
		return name
	}
	return Full(to, Short(own, name))
}
