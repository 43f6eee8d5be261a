// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package multisend

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Result is the outcome for one message. It holds what the response to a single send would hold, except for the
// transaction id, which is the id that the client has given the message.
type Result struct {
	Code   int32
	Remark string
	Header protocol.SendResponse
}

// Response builds the response to a merged request, whose own code is SUCCESS. The zero value has no results.
//
// The field msgId of the header has the offset ids of all messages, separated by commas, as for a batch. So a listener
// replaces the broker's address in them as for any send. The id of a refused message is empty.
type Response struct {
	Header protocol.SendResponse
	Body   []byte
}

const (
	// resultHead is the size of an encoded result without its three texts, in bytes.
	resultHead = 17
	// MaxRemark is the number of bytes after which the remark of a result is cut off.
	MaxRemark = 1 << 10

	flagRefused     = 1
	flagMaybeStored = 2
)

// Reset removes all results, and keeps the memory.
func (r *Response) Reset() {
	r.Header = protocol.SendResponse{MessageID: r.Header.MessageID[:0]}
	r.Body = r.Body[:0]
}

// Add appends the result of the next message. Numbers are big-endian, and each text follows its length of 4 bytes:
//
//	+------+-------+---------+-------------+--------+--------------+------------+
//	| code | flags | queueId | queueOffset | remark | recallHandle | duplicates |
//	+------+-------+---------+-------------+--------+--------------+------------+
//	   4       1        4           8
func (r *Response) Add(result *Result) {
	h := &result.Header
	if len(r.Body) > 0 {
		r.Header.MessageID = append(r.Header.MessageID, ',')
	}
	r.Header.MessageID = append(r.Header.MessageID, h.MessageID...)
	if h.Region != "" {
		r.Header.Region = h.Region
		r.Header.TraceOn = h.TraceOn
	}
	var flags byte
	if h.Refused {
		flags |= flagRefused
	}
	if h.MaybeStored {
		flags |= flagMaybeStored
	}
	body := binary.BigEndian.AppendUint32(r.Body, uint32(result.Code))
	body = append(body, flags)
	body = binary.BigEndian.AppendUint32(body, uint32(h.QueueID))
	body = binary.BigEndian.AppendUint64(body, uint64(h.QueueOffset))
	body = appendText(body, result.Remark[:min(len(result.Remark), MaxRemark)])
	body = appendText(body, h.RecallHandle)
	r.Body = appendText(body, h.Duplicates)
}

func appendText[T string | []byte](dst []byte, text T) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(text)))
	return append(dst, text...)
}

var errIncomplete = errors.New("the results of a merged request are incomplete")

// DecodeResults fills results from a response. It returns an error unless the response has exactly len(results)
// results. Their slices point into fields and body.
func DecodeResults(results []Result, fields header.Fields, body []byte) error {
	var common protocol.SendResponse
	if err := common.Decode(fields); err != nil {
		return err
	}
	ids := common.MessageID
	if bytes.Count(ids, []byte{','}) != len(results)-1 {
		return fmt.Errorf("the response to a merged request does not have %d offset ids", len(results))
	}
	for i := range results {
		if len(body) < resultHead {
			return errIncomplete
		}
		r := &results[i]
		r.Code = int32(binary.BigEndian.Uint32(body))
		r.Header = protocol.SendResponse{
			QueueID:     int32(binary.BigEndian.Uint32(body[5:])),
			QueueOffset: int64(binary.BigEndian.Uint64(body[9:])),
			Region:      common.Region,
			TraceOn:     common.TraceOn,
			Refused:     body[4]&flagRefused != 0,
			MaybeStored: body[4]&flagMaybeStored != 0,
		}
		r.Header.MessageID, ids, _ = bytes.Cut(ids, []byte{','})
		body = body[resultHead:]
		var texts [3][]byte
		for t := range texts {
			var ok bool
			if texts[t], body, ok = cutText(body); !ok {
				return errIncomplete
			}
		}
		r.Remark = string(texts[0])
		r.Header.RecallHandle = texts[1]
		r.Header.Duplicates = texts[2]
	}
	if len(body) > 0 {
		return fmt.Errorf("the response to a merged request has more than %d results", len(results))
	}
	return nil
}

// cutText splits b behind the text that it begins with. ok is false if the text is incomplete.
func cutText(b []byte) (text, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	end := 4 + int64(binary.BigEndian.Uint32(b))
	if end > int64(len(b)) {
		return nil, nil, false
	}
	return b[4:end:end], b[end:], true
}
