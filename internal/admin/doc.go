// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package admin connects tools to a cluster. A Conn finds the servers and sends them requests.
//
// The operations are functions that take a Conn, in one package for each subject. A package imports only those before it:
// topicadmin, groupadmin, messageadmin, safety, clusteradmin, accessadmin. The SDK uses the first three, so they import no server code.
//
// A change is sent to every master that it concerns. If some of them fail, the error lists which masters applied it and
// which did not. A query that no broker answered is an error, never an empty result.
//
// A Target selects a cluster or one broker (RocketMQ: DefaultMQAdminExt, on which mqadmin is built).
package admin
