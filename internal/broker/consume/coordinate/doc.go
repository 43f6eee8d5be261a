// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package coordinate serves consumer groups whose members divide the work themselves, as Kafka's consumers do. RocketMQ
// has no counterpart.
//
// # Generations
//
// One master is the coordinator of a group, see package routing/coordinator. Whenever a member
// comes or goes, the group passes through three phases (group.go):
//
//	joining     heartbeats tell the members to join again; when all have, a new generation begins
//	assigning   one member, the leader, gets the metadata of all, and sends an assignment for each
//	stable      the members work, and send heartbeats
//
// Brokers read neither metadata nor assignments. Ids are random, so that a removed member is never taken for a present one.
//
// # Rosters
//
// The coordinator sends the list of members, called the roster, to all masters (publish.go). Each adds them to its
// group.Members (rosters.go), where lag, findings and the rules against resets find them. A master refuses the roster if
// the group has members of another protocol there, or if it still coordinates the group itself. So a group has one
// protocol, and one coordinator even while name servers disagree, as long as the masters reach each other.
//
// # Saved groups
//
// Members that join again drop their positions, so a group outlives its coordinator. Its state is saved when the work has
// been divided, when a member is removed or replaced, and when the last one has gone. The state travels with the roster,
// and every master stores it (saved.go), because any of them can be the next coordinator. A member gets its assignment
// only afterwards.
//
// A coordinator that lacks a group asks all masters, and continues from the latest state (resume.go). If that state is
// outdated, the members have another generation or are unknown, and join again. So a lost state costs only that.
//
// # Offsets
//
// A member first asks the coordinator whether it may commit, and then commits at the masters of the queues (offsets.go).
// If its generation ends in between, the commit may overwrite a newer one. It still names only messages that the member
// has processed, so the group may repeat messages, but skips none.
//
// Lock order: group.publishing, Rosters.mu, Coordinator.mu, Saved.mu, the lock of a statemap.Map.
package coordinate
