// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/wire/multiread"
)

// These are the limits of one request.
const (
	maxLoginBytes   = 16 << 10  // of a client that access control does not know yet
	maxProduceBytes = 100 << 20 // is Kafka's socket.request.max.bytes
	maxRequestBytes = 2 << 20   // of all other requests
	maxPartitions   = multiread.MaxQueues
	maxClientID     = 255 // A longer id is cut.
	// decodedPerByte is the memory that is reserved for each byte of a request without records. Decoded lists are much
	// larger than their encoding.
	decodedPerByte = 16
)

// head is the header of a request.
type head struct {
	key, version int16
	id           int32 // is repeated in the response
	client       string
}

var errMalformed = errors.New("the request is malformed: check that the client speaks Kafka's protocol")

// readHead decodes the part of the header that all versions have.
func readHead(frame []byte) (h head, rest []byte, err error) {
	r := kbin.Reader{Src: frame}
	h = head{key: r.Int16(), version: r.Int16(), id: r.Int32()}
	if client := r.NullableString(); client != nil {
		h.client = (*client)[:min(len(*client), maxClientID)]
	}
	if !r.Ok() {
		return head{}, nil, errMalformed
	}
	return h, r.Src, nil
}

// readRequest decodes a request of a known version into req, which is empty. The result points into rest.
func readRequest(req kmsg.Request, h head, rest []byte) (kmsg.Request, error) {
	req.SetVersion(h.version)
	r := kbin.Reader{Src: rest}
	if req.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if !r.Ok() || req.ReadFrom(r.Src) != nil {
		return nil, errMalformed
	}
	return req, nil
}

// appendResponse appends a response with its length and its header to an empty dst.
func appendResponse(dst []byte, id int32, resp kmsg.Response) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, 0, 0, 0, 0), uint32(id))
	// Clients read the response to ApiVersions before they know the version, so its header never has tagged fields.
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		dst = append(dst, 0)
	}
	dst = resp.AppendTo(dst)
	binary.BigEndian.PutUint32(dst, uint32(len(dst)-4))
	return dst
}

// sizeHint returns about the size of an encoded response, so that its records are copied only once.
func sizeHint(resp kmsg.Response) int {
	const perEntry = 64
	size := 4 * perEntry
	if fetched, ok := resp.(*kmsg.FetchResponse); ok {
		for _, t := range fetched.Topics {
			size += perEntry + len(t.Topic)
			for i := range t.Partitions {
				size += perEntry + len(t.Partitions[i].RecordBatches)
			}
		}
	}
	return size
}
