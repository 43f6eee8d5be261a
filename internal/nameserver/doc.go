// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package nameserver implements the name server role: brokers register their topics with it, and clients query which brokers
// have a topic.
//
// Brokers register with every name server. Name servers do not communicate with each other and store only the key-value
// settings on disk. A restarted name server has all routes again when each broker has repeated its registration, which takes
// at most a minute.
//
// routes.go maps request codes to handlers. The handlers call the route table (routetable.go, registration.go,
// unregistration.go, route.go, listing.go), which opens no sockets and reads no clock. expiry.go unregisters brokers whose
// heartbeat timed out or whose connection closed. outdated.go compares the table with the decisions of a controller in the same process.
//
// Terms:
//
//	broker name     the name that a master (id 0) and its slaves share; each of them has its own address
//	registration    the entry of one broker address in one cluster; it ends when it expires, its connection closes or the
//	                broker unregisters
//	acting master   the slave with the smallest id, which clients may read from while there is no master
//
// RocketMQ: namesrv. RouteInfoManager is the route table, KVConfigManager the key-value settings, and
// BatchUnregistrationService the queue of unregistrations.
package nameserver
