// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package containers

import (
	"context"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
)

// expectOnPage requests a page from the published HTTP port. The page must contain a text.
func expectOnPage(t *testing.T, path, text string) {
	t.Helper()
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://127.0.0.1:8080" + path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK || !strings.Contains(string(page), text) {
		t.Fatalf("%s: status %s, error %v, want %q in\n%s", path, response.Status, err, text, page)
	}
}

// sendWithGRPC sends a message as a client of RocketMQ 5 does: to the address in the route that it gets from its endpoint.
func sendWithGRPC(t *testing.T, endpoint, topic, body string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, "x-mq-client-id", "containers")
	host, portText, _ := net.SplitHostPort(endpoint)
	port, _ := strconv.Atoi(portText)
	resource := &pb.Resource{Name: topic}

	service, query := dialGRPC(t, endpoint), &pb.QueryRouteRequest{
		Topic:     resource,
		Endpoints: &pb.Endpoints{Scheme: pb.AddressScheme_IPv4, Addresses: []*pb.Address{{Host: host, Port: int32(port)}}},
	}
	route, err := service.QueryRoute(ctx, query)
	for route.GetStatus().GetCode() == pb.Code_PROXY_TIMEOUT { // The server's own limit is only seconds, and the machine may be busy.
		route, err = service.QueryRoute(ctx, query)
	}
	if err != nil || len(route.GetMessageQueues()) == 0 {
		t.Fatalf("route from %s: %v, %v", endpoint, route, err)
	}
	broker := route.GetMessageQueues()[0].GetBroker().GetEndpoints().GetAddresses()[0]
	address := net.JoinHostPort(broker.GetHost(), strconv.Itoa(int(broker.GetPort())))
	if address != endpoint {
		t.Fatalf("the route from %s leads to %s", endpoint, address)
	}
	sent, err := dialGRPC(t, address).SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{{
		Topic:            resource,
		SystemProperties: &pb.SystemProperties{MessageId: body, MessageType: pb.MessageType_NORMAL},
		Body:             []byte(body),
	}}})
	if err != nil || sent.GetStatus().GetCode() != pb.Code_OK {
		t.Fatalf("send to %s: %v, %v", address, sent, err)
	}
}

func dialGRPC(t *testing.T, address string) pb.MessagingServiceClient {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return pb.NewMessagingServiceClient(conn)
}
