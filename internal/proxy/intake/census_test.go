// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package intake

import (
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
)

// The census has at least what decoding builds.
func FuzzCensus(f *testing.F) {
	seed, _ := proto.Marshal(&pb.SendMessageRequest{Messages: []*pb.Message{
		{UserProperties: map[string]string{"a": "b"}, SystemProperties: &pb.SystemProperties{Keys: []string{"", "k"}}}, {},
	}})
	f.Add(seed)
	f.Fuzz(func(t *testing.T, encoded []byte) {
		var c census
		var req pb.SendMessageRequest
		if c.count(encoded, req.ProtoReflect().Descriptor(), 0) != nil || proto.Unmarshal(encoded, &req) != nil {
			return
		}
		values := 0
		for _, m := range req.Messages {
			values += len(m.UserProperties) + len(m.SystemProperties.GetKeys())
		}
		if c.structs <= len(req.Messages) || c.values < values {
			t.Errorf("%+v for %d messages with %d values", c, len(req.Messages), values)
		}
	})
}
