// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

// This file translates the names inside messages: the topic of a record, and the properties that hold names.

import (
	"bytes"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// propReturnedByLane is the property in which a broker names the consumer lane that has returned a retry to its base.
const propReturnedByLane = "RETURNED_BY_LANE"

// holdsNames reports whether the value of a property is the name of a topic or group, or a list of such names.
func holdsNames(property []byte) bool {
	switch string(property) {
	case message.PropRetryTopic, message.PropRealTopic, message.PropDLQOriginTopic, message.PropProducerGroup,
		message.PropOriginGroup, message.PropMultiDispatch, message.PropReadFrom, propReturnedByLane:
		return true
	}
	return false
}

// appendProperties appends properties to dst, after rename has been applied to the names in them. It leaves out the
// checksum of the whole record, which no longer fits. The checksum of the body stays valid.
func appendProperties(dst, properties []byte, namespace string, rename func(namespace, name string) string) []byte {
	start := len(dst)
	message.EachProperty(properties, func(key, value []byte) bool {
		if string(key) == message.PropCRC32 {
			return true
		}
		dst = append(append(dst, key...), 1)
		if holdsNames(key) {
			dst = append(dst, eachInList(string(value), ",", func(name *string) { *name = rename(namespace, *name) })...)
		} else {
			dst = append(dst, value...)
		}
		dst = append(dst, 2)
		return true
	})
	if len(dst)-start == message.MaxProperties+1 { // the last separator is optional, and the original may lack it
		dst = dst[:len(dst)-1]
	}
	return dst
}

// hasNames reports whether any of the properties holds a name.
func hasNames(properties []byte) (found bool) {
	message.EachProperty(properties, func(key, _ []byte) bool {
		found = holdsNames(key)
		return !found
	})
	return found
}

// fullProperties returns the properties of a sent message, with full names.
func fullProperties(namespace string, properties []byte) []byte {
	if !hasNames(properties) {
		return properties
	}
	return appendProperties(nil, properties, namespace, Full)
}

// fullBatch returns a function that translates the properties of the messages in a batch. flag is the key of the
// header field that marks the body of a send request as a batch.
func fullBatch(flag string) func(*translation, *remoting.Exchange) error {
	return func(t *translation, x *remoting.Exchange) error {
		req := &x.Request
		if isBatch, _ := req.Fields.Get(flag); !header.ParseBool(isBatch) {
			return nil
		}
		found := false
		err := message.EachBatchItem(req.Body, func(item message.BatchItem) error {
			found = found || hasNames(item.Properties)
			return nil
		})
		if err != nil || !found {
			return nil // the handler refuses a malformed batch
		}
		var batch []byte
		err = message.EachBatchItem(req.Body, func(item message.BatchItem) error {
			item.Properties = fullProperties(t.namespace, item.Properties)
			if len(item.Properties) > message.MaxProperties {
				return protocol.Errorf(protocol.MessageIllegal,
					"with the namespace, the properties of a message have %d bytes, and at most %d are allowed",
					len(item.Properties), message.MaxProperties)
			}
			batch = message.AppendBatchItem(batch, item)
			return nil
		})
		req.Body = batch
		return err
	}
}

// editSeries returns the body of a series with changed properties. It leaves a malformed one to the handler.
func editSeries(body []byte, edit func(properties []byte) []byte) []byte {
	messages, err := multisend.DecodeMessages(nil, body)
	if err != nil {
		return body
	}
	edited := multisend.NewSeries()
	for _, m := range messages {
		m.Properties = edit(m.Properties)
		edited = multisend.AppendMessage(edited, &m)
	}
	return edited
}

// fullMerged translates the properties of a series. It declines any other merged request if the properties of its
// messages hold names. The client then sends each message in a request of its own.
func fullMerged(t *translation, x *remoting.Exchange) error {
	if req := &x.Request; multisend.IsSeries(req.Body) {
		req.Body = editSeries(req.Body, func(properties []byte) []byte { return fullProperties(t.namespace, properties) })
		return nil
	}
	messages, _ := multisend.DecodeMessages(nil, x.Request.Body) // the handler refuses a malformed body
	if slices.ContainsFunc(messages, func(m multisend.Message) bool { return hasNames(m.Properties) }) {
		return protocol.Errorf(multisend.Declined, "in a namespace, send a message that names a topic or group by itself")
	}
	return nil
}

// appendShortRecords appends encoded messages to dst, with short names. A record that cannot be decoded is appended
// unchanged with all that follows it, so that the client reports the damage.
func appendShortRecords(dst, records []byte, namespace string) []byte {
	dst = slices.Grow(dst, len(records))
	var full, short, properties []byte // the messages of a response usually have the same topic
	for len(records) > 0 {
		var r message.Record
		size, err := message.DecodeRecord(records, &r, false)
		if err != nil {
			return append(dst, records...)
		}
		if !bytes.Equal(r.Topic, full) {
			full = r.Topic
			short = []byte(Short(namespace, string(full)))
		}
		properties = appendProperties(properties[:0], r.Properties, namespace, Short)
		r.Topic = short
		r.Properties = properties
		r.Magic = 0 // the layout depends on the length of the topic
		dst = message.AppendRecord(dst, &r)
		records = records[size:]
	}
	return dst
}

// recordBuffers holds the memory of translated responses, as values of the type *[]byte.
var recordBuffers = sync.Pool{New: func() any { return new([]byte) }}

// maxPooledBytes is the capacity of the largest buffer that returns to recordBuffers.
const maxPooledBytes = 1 << 20

// withShortRecords returns a copy of a response whose messages have short names. The caller must call release, unless
// it is nil, when the copy is no longer used.
func withShortRecords(namespace string, resp *remoting.Command) (edited *remoting.Command, release func()) {
	records := resp.Body
	if resp.File != nil {
		records = make([]byte, resp.File.Len())
		if err := resp.File.ReadEnd(records); err != nil {
			return failure(err), nil
		}
	}
	buffer := recordBuffers.Get().(*[]byte)
	*buffer = appendShortRecords((*buffer)[:0], records, namespace)
	own := *resp
	own.Body = *buffer
	own.File = nil
	return &own, func() {
		if cap(*buffer) <= maxPooledBytes {
			recordBuffers.Put(buffer)
		}
	}
}
