// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package budget limits the memory use of a server. When memory is short, the clients that use the most have to wait.
//
// The limit of a [Budget] is how much memory the whole process may use. Caches and tables get fixed shares of the
// limit, see [Part]. One sixth of the limit is for requests and responses in progress. This share is called the
// capacity.
//
// Each connection has an [Account], and each request or response has a [Reservation] in that account. Before code reads
// a request or stored messages into memory, it reserves the bytes that they need. It releases these bytes when the peer
// has received the response.
//
// # Rules
//
// The capacity is shared fairly among owners. An owner is either an authenticated user with all its connections, or a
// single connection without a user. An owner that holds half of the capacity gets no more.
//
// When memory is short, owners wait for it in a queue, and each gets an equal share of the bytes that become free (fair
// queuing). An owner that asks later cannot take these bytes directly, but must also wait in the queue. A small request
// for memory may be served before another owner's large one, but the large one still gets its turn.
//
// When the capacity is used up, a small amount of emergency memory keeps essential traffic working. The code calls this
// memory "reserve", which is unrelated to the type Reservation.
//   - Heartbeats, acknowledgements and similar requests may use all of the emergency memory, through
//     Account.TryControl.
//   - A connection that holds at most 64 KiB (SmallBytes) may use the emergency memory without waiting. Together, these
//     connections get at most half of it.
//
// While memory is short, the budget frees memory by closing stalled connections, beginning with the one that holds the
// most. A connection is stalled if it holds memory, but its peer has sent or received almost nothing for StallTime.
//
// A caller should hold no memory while it waits for more. Otherwise several callers could each hold a part of what they
// need, and wait for each other forever. Two types help callers that cannot follow this rule:
//   - An [Overdraft] lets one caller at a time exceed the budget, so that this caller can finish.
//   - [Turns] limits the jobs that hold memory while they wait for a broker, such as the console's exports. The running
//     jobs together get at most half of the capacity, and further jobs wait. This leaves memory for a broker in the
//     same process, which needs it to respond.
//
// A nil *Budget, *Account or *Reservation has no limit and counts nothing. One mutex guards a budget and its accounts.
// No callback runs while that mutex is locked, so all methods may be called with other locks held.
package budget
