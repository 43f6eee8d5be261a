// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package registration registers a broker and its topics with the name servers, so that clients can find them.
//
// A full registration lists all topics, and a partial registration lists only the topics that have changed. The broker
// registers at its start, and as soon as a topic changes. At regular intervals it renews the registration, and sends the
// topics again only if the name server needs them (repeat.go). It unregisters when it stops.
//
// The brokers of a server in a cluster with controllers share one connection to each name server.
//
// The package sends the requests REGISTER_BROKER (103), UNREGISTER_BROKER (104) and QUERY_DATA_VERSION (322).
//
// The package corresponds to RocketMQ's class BrokerOuterAPI. It does not support these features of RocketMQ:
//   - The settings compressedRegister and enableSingleTopicRegister.
//   - Fetching the list of name servers from an address server or from DNS.
//   - The request BROKER_HEARTBEAT (904), which RocketMQ uses in its slave-acting-master mode.
package registration
