// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package kafka is the endpoint for Kafka's clients. Like the gRPC endpoint, it stores nothing, and turns each request into
// requests to the masters of the broker groups. Any endpoint of a cluster answers any request.
//
// A partition is a queue with its offsets (package admin/numbering). Package records converts messages, and package backend
// holds what all handlers share.
//
// A connection serves one request at a time, as Kafka's brokers do (conn.go). Only Produce requests that have arrived
// together are served together (produce.go). To add a request, write a handler and list it in requests.go. The handler
// gets the decoded request, and returns the response with its error codes.
//
// These parts of Kafka's protocol are not served: transactions, share groups, the new group protocol, topic ids, leader
// epochs, fetch sessions, and Kafka's own rights and quotas. Clients learn that from ApiVersions, or from a refusal.
package kafka
