// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// Producers with an open telemetry stream use little memory, with the default settings of the garbage collector.
//
// The resident memory includes garbage, because a server lets a small heap grow to about 112 MiB between collections.
// The test needs enough clients that this fixed amount does not decide the result.
func TestIdleGRPCClients(t *testing.T) {
	t.Parallel()
	count := 3000
	if testrun.Long() && openFiles() >= 16_000 {
		count = 10_000
	}
	s := prepare(t, setup{command: "server"})
	s.env = []string{"GOGC="} // the default, even if the test itself runs with another value
	s.startReady()
	dial(t, s.broker).createTopic("idle", 1)
	before := s.rss()
	settings := &pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: &pb.Settings{
		ClientType: pb.ClientType_PRODUCER.Enum(), PubSub: &pb.Settings_Publishing{Publishing: &pb.Publishing{Topics: []*pb.Resource{{Name: "idle"}}}},
	}}}
	for i := range count {
		conn, err := grpc.NewClient("passthrough:///"+s.nameServer, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		ctx := metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", fmt.Sprint("client-", i))
		stream, err := pb.NewMessagingServiceClient(conn).Telemetry(ctx)
		if err != nil {
			t.Fatal(err)
		}
		_ = stream.Send(settings) // Recv returns the error
		if answer, err := stream.Recv(); err != nil || answer.GetStatus().GetCode() != pb.Code_OK {
			t.Fatalf("settings of client %d: %v, %v", i, answer, err)
		}
	}
	each := (s.rss() - before) / int64(count)
	t.Logf("%d clients, %d bytes each", count, each)
	if each > 100<<10 {
		t.Errorf("an idle client uses %d bytes", each)
	}
}
