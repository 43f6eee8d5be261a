// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"bufio"
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func encode(req kmsg.Request) []byte {
	return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]
}

// readProduce reads a Produce request of version 8, and returns the number of its partitions.
func readProduce(frame []byte) (partitions int, err error) {
	in := produceStream{in: bufio.NewReader(bytes.NewReader(frame)), left: len(frame)}
	in.head()
	in.text()
	in.skip(6)
	for range in.count() {
		in.text()
		for range in.count() {
			in.int32()
			in.skip(in.size())
			partitions++
		}
	}
	return partitions, in.err
}

func produceTo(partitions int) []byte {
	topic := kmsg.ProduceRequestTopic{Topic: "t", Partitions: make([]kmsg.ProduceRequestTopicPartition, partitions)}
	return encode(&kmsg.ProduceRequest{Version: 8, Topics: []kmsg.ProduceRequestTopic{topic}})
}

func TestProduceWithTooManyPartitionsIsNotRead(t *testing.T) {
	t.Parallel()
	for partitions, want := range map[int]int{maxPartitions - 1: maxPartitions - 1, maxPartitions: 0} {
		if got, err := readProduce(produceTo(partitions)); got != want || (err == nil) != (want > 0) {
			t.Errorf("%d partitions: got %d, %v", partitions, got, err)
		}
	}
}

func FuzzProduceStream(f *testing.F) {
	f.Add(produceTo(2))
	f.Add(produceTo(2)[:30])
	f.Fuzz(func(t *testing.T, frame []byte) {
		if partitions, err := readProduce(frame); partitions > maxPartitions || (err != nil && !errors.As(err, new(refusal))) {
			t.Fatalf("got %d partitions, and %v", partitions, err)
		}
	})
}

func FuzzReadRequest(f *testing.F) {
	served := slices.DeleteFunc(requests(), func(r request) bool { return r.key == kmsg.Produce.Int16() })
	for _, r := range served {
		req := kmsg.RequestForKey(r.key)
		req.SetVersion(r.highest)
		f.Add(encode(req))
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		h, body, err := readHead(frame)
		isServed := func(r request) bool { return r.key == h.key && h.version >= r.lowest && h.version <= r.highest }
		if err != nil || !slices.ContainsFunc(served, isServed) {
			return
		}
		if req, err := readRequest(kmsg.RequestForKey(h.key), h, body); err == nil && req.Key() != h.key {
			t.Fatalf("the request %d is decoded as %d", h.key, req.Key())
		}
	})
}
