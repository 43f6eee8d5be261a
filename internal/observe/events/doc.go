// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package events records the few important events of a server, such as elections, that help to explain an incident
// afterwards.
//
// An event is an ordinary log record that has the attribute of a Kind. So a package needs only its logger to report
// an event:
//
//	log.Info("master elected", "group", name, events.Election.Attr())
//
// Log.Handler copies such records to a Log, regardless of the server's log level. Every user who may describe the
// cluster can read the events, so events must not contain secrets. Package node/diagnostics saves the Log and
// serves it to tools.
package events
