// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package multiread encodes and decodes READ_QUEUES, the request that reads many queues of a broker without a consumer
// group, or waits until one of them has a message. RocketMQ has no such request. Only servers send it.
package multiread

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// Limits of one request.
const (
	MaxQueues = 50_000
	MaxWait   = 5 * time.Second
)

// Header is the header of the request. With neither field, the response has only the bounds of the queues.
type Header struct {
	// MaxBytes limits the records of all queues together. The first record is returned even if it is larger.
	MaxBytes int32 `header:"maxBytes,omitempty"`
	// WaitMillis turns the request into a wait. Its response has no body, and comes when one of the queues has a message
	// at its offset, or after this time. It may also come earlier, for example when the broker stops.
	WaitMillis int32 `header:"waitMillis,omitempty"`
	// Client is the client for which the server reads.
	Client Client `header:"client,omitempty"`
	// Search is true if the server looks for an offset, and passes no message on. The topics then need not be numbered.
	Search bool `header:"search,omitempty"`
}

// Client is a number that stands for a client of an endpoint, at whichever server its requests arrive.
type Client = int64

// ClientHeader is the header of the other requests that a server sends for such a client.
type ClientHeader struct {
	Client Client `header:"client,omitempty"`
}

// Queue is the position at which one queue is read.
type Queue struct {
	Topic    string // has at most 255 bytes
	ID       int32
	Offset   int64
	MaxBytes int32
}

// AsksForBounds reports whether the reader has no position, and only wants to know where the queue starts and ends.
func (q Queue) AsksForBounds() bool { return q.Offset == 0 && q.MaxBytes == 0 }

// Status is the outcome for one queue.
type Status uint8

// These are the outcomes.
const (
	OK         Status = iota // the result has the records from the offset on, which may be none
	OutOfRange               // the offset is below the start of the queue, or beyond its end
	NoQueue                  // the broker does not have the topic or the queue, or the topic is not numbered
	Forbidden                // the permission of the topic or the broker does not allow reading
	Unreadable               // the messages cannot be read now
)

// Result is the answer for one queue.
type Result struct {
	Status   Status
	Min, Max int64 // are the offsets at which the queue starts and ends
	Next     int64 // is the offset for the next read
	Records  []byte
}

const (
	queueFields = 16 // is the size of an encoded Queue without its topic
	// ResultHead is the size of an encoded Result without its records.
	ResultHead = 29
)

var errIncomplete = errors.New("the body of READ_QUEUES or of its response is incomplete")

// AppendQueues appends the body of a request to dst. Numbers are big-endian. An empty topic repeats the one before:
//
//	+--------+-------+---------+--------+----------+
//	| length | topic | queueId | offset | maxBytes |
//	+--------+-------+---------+--------+----------+
//	    1                 4        8         4
func AppendQueues(dst []byte, queues []Queue) []byte {
	for i, q := range queues {
		if i > 0 && q.Topic == queues[i-1].Topic {
			q.Topic = ""
		}
		dst = append(append(dst, byte(len(q.Topic))), q.Topic...)
		dst = binary.BigEndian.AppendUint32(dst, uint32(q.ID))
		dst = binary.BigEndian.AppendUint64(dst, uint64(q.Offset))
		dst = binary.BigEndian.AppendUint32(dst, uint32(q.MaxBytes))
	}
	return dst
}

// DecodeQueues decodes the body of a request. The result keeps no reference to body.
func DecodeQueues(body []byte) ([]Queue, error) {
	queues := make([]Queue, 0, min(len(body)/(1+queueFields), MaxQueues))
	topic := ""
	for len(body) > 0 {
		if len(queues) == MaxQueues {
			return nil, fmt.Errorf("READ_QUEUES names more than %d queues", MaxQueues)
		}
		at := 1 + int(body[0])
		if len(body) < at+queueFields {
			return nil, errIncomplete
		}
		if at > 1 {
			topic = string(body[1:at])
		}
		queues = append(queues, Queue{
			Topic:    topic,
			ID:       int32(binary.BigEndian.Uint32(body[at:])),
			Offset:   int64(binary.BigEndian.Uint64(body[at+4:])),
			MaxBytes: int32(binary.BigEndian.Uint32(body[at+12:])),
		})
		body = body[at+queueFields:]
	}
	return queues, nil
}

// PutHead writes the head of a result into the first ResultHead bytes of b. The rest of b are the result's records, so
// that a broker can read them straight into the response. r.Records is not used.
//
//	+--------+-----+-----+------+--------+---------+
//	| status | min | max | next | length | records |
//	+--------+-----+-----+------+--------+---------+
//	    1       8     8     8       4
func PutHead(b []byte, r Result) {
	b[0] = byte(r.Status)
	binary.BigEndian.PutUint64(b[1:], uint64(r.Min))
	binary.BigEndian.PutUint64(b[9:], uint64(r.Max))
	binary.BigEndian.PutUint64(b[17:], uint64(r.Next))
	binary.BigEndian.PutUint32(b[25:], uint32(len(b)-ResultHead))
}

// DecodeResults decodes a response to a request for n queues. The records point into body.
func DecodeResults(body []byte, n int) ([]Result, error) {
	results := make([]Result, n)
	for i := range results {
		if len(body) < ResultHead {
			return nil, errIncomplete
		}
		end := ResultHead + int64(binary.BigEndian.Uint32(body[25:]))
		if end > int64(len(body)) {
			return nil, errIncomplete
		}
		results[i] = Result{
			Status:  Status(body[0]),
			Min:     int64(binary.BigEndian.Uint64(body[1:])),
			Max:     int64(binary.BigEndian.Uint64(body[9:])),
			Next:    int64(binary.BigEndian.Uint64(body[17:])),
			Records: body[ResultHead:end:end],
		}
		body = body[end:]
	}
	return results, nil
}
