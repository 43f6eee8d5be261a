// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package admin connects administration tools to a cluster. A Conn finds the servers and sends requests to them. A
// Target selects a whole cluster or one broker. The package corresponds to RocketMQ's class DefaultMQAdminExt, on which
// mqadmin is built.
//
// The operations, such as creating a consumer group, are functions that take a Conn. They are in the following
// subpackages. Each may import the ones to its left, but not the ones to its right:
//
//	topicadmin, groupadmin, messageadmin, groupcause, userrequest, safety, clusteradmin, change, accessadmin
//
// A change that can lose messages goes through package change, which plans it and checks the user's answer.
//
// Package messagestory builds on messageadmin, and tells what has happened to a message. Package replay builds on change,
// and sends a group again what it has consumed.
//
// The Go SDK imports topicadmin, groupadmin, messageadmin and userrequest. These four must not import server code,
// because it would become part of every application that uses the SDK.
//
// A change is sent to every master that it concerns. If some masters fail, the error lists which masters have applied
// the change and which have not.
//
// A query that no broker answers returns an error. An empty result would wrongly suggest that there is nothing to list.
package admin
