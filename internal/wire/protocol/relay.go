// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// ProxyClientPrefix begins the client id with which a gRPC endpoint itself joins producer groups.
const ProxyClientPrefix = "grpc@"

// RelayedConsumers is the body of RELAY_CONSUMERS (900020, Goddard only): the heartbeats of gRPC consumers, sent by their proxy.
// They are members of their groups until they leave, their heartbeats stop, or the connection of the proxy ends.
type RelayedConsumers struct {
	Consumers []RelayedConsumer `json:"consumers"`
}

// RelayedConsumer is the heartbeat of one gRPC consumer, or with Topics of one producer.
type RelayedConsumer struct {
	Addr          string              `json:"addr,omitempty"` // ip:port
	ClientID      string              `json:"clientId"`
	Group         string              `json:"group,omitempty"` // "", without Topics: the client has left
	Language      string              `json:"language,omitempty"`
	Subscriptions []*SubscriptionData `json:"subscriptions"`
	Topics        []string            `json:"topics,omitempty"` // to which it sends; each is the name of a producer group
	// Unconfirmed is true if the client may have ended without a notice. It must then not create its group, which an operator
	// may have deleted since.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}
