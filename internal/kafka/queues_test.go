// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestClientsSeeThatAMasterRefusesTheEndpoint(t *testing.T) {
	t.Parallel()
	for answer, want := range map[int32]*kerr.Error{
		protocol.NoPermission:        kerr.TopicAuthorizationFailed,
		protocol.ServiceNotAvailable: kerr.NotLeaderForPartition,
	} {
		s := fetchSource{group: "broker-a", err: protocol.Errorf(answer, "refused")}
		if got := backend.CodeOf(s.errorAt(nil, 0), kerr.NotLeaderForPartition); got != want {
			t.Errorf("after the response code %d, a client gets %v, want %v", answer, got, want)
		}
	}
}
