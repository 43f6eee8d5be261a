// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package budget limits the memory use of a server. When memory is short, the clients that use the most have to wait.
//
// A [Budget] limits the memory of the whole process. For example, a limit of 600 MiB includes:
//   - 100 MiB (one sixth) for requests and responses in progress. This amount is called the capacity.
//   - Another 25 MiB that keep essential traffic working when the capacity is used up: the emergency reserve.
//   - Fixed shares for caches and tables, see [Part], and for the coders of connections, see [Budget.TryCoder].
//
// Code must ask the budget for memory before it reads a request or stored messages. It gives the memory back when the
// peer has received the response. A [Reservation] counts the bytes of one request or response, and an [Account] counts
// the bytes of one connection.
//
// # Rules
//
// The capacity is shared fairly among owners. An owner is either an authenticated user with all its connections, or a
// single connection without a user. An owner that holds half of the capacity gets no more.
//
// While memory is short, the budget does three things:
//   - It makes owners wait in a queue, and gives each an equal share of the bytes that become free (fairQueue).
//   - It gives the emergency reserve to heartbeats and similar requests ([Account.TryControl]), and to connections that
//     hold little memory ([SmallBytes]). They get that memory without waiting.
//   - It closes stalled connections, beginning with the one that holds the most. A connection is stalled if it holds
//     memory, but its peer has sent or received almost nothing for [StallTime].
//
// A caller should hold no memory while it waits for more. Otherwise several callers could each hold a part of what they
// need, and wait for each other forever. Two types help callers that must hold memory while they wait:
//   - An [Overdraft] lets one caller at a time exceed the budget, so that this caller can finish.
//   - [Turns] limits jobs that hold memory while they wait for a broker, so that the broker has memory left to respond.
//
// A nil *Budget, *Account or *Reservation has no limit and counts nothing.
//
// # Locks
//
// One mutex guards a budget and its accounts. No callback runs while that mutex is locked, so all methods may be called
// with other locks held.
package budget
