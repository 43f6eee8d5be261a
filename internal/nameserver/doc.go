// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package nameserver implements the name server role. Brokers register their topics with a name server, and clients ask
// it which brokers have a topic.
//
// Brokers register with every name server. Name servers do not exchange routes with each other, and keep the routes
// only in memory. A restarted name server has all routes again after at most a minute, because brokers repeat their
// registration regularly. The key-value settings are stored on disk.
//
// # Where to start reading
//
//   - routes.go maps request codes to handlers.
//   - routetable.go defines the route table, which the handlers call. Its methods are also in registration.go,
//     unregistration.go, route.go and listing.go.
//   - expiry.go unregisters a broker when its heartbeat times out or its connection closes.
//   - outdated.go sends clients to another name server if the routes disagree with the elected masters. This needs a
//     controller in the same process.
//
// # Terms
//
//   - A broker name is the name that a master (id 0) and its slaves share. Each of these brokers has its own address.
//   - A registration is the entry of one broker address in one cluster. It ends when it expires, when its connection
//     closes, or when the broker unregisters.
//   - The acting master is the slave that clients may read from while a broker name has no master. It is the slave with
//     the smallest id.
//
// The package corresponds to RocketMQ's namesrv. There, RouteInfoManager is the route table, KVConfigManager holds the
// key-value settings, and BatchUnregistrationService is the queue of unregistrations.
package nameserver
