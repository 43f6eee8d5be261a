// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package split decides which side gets a message: a consumer group, or one of its consumer lanes. Pulls and pops read
// their queues through Sides.Read. Package canary stores the rules, changes them, and defines the terms.
//
// The owner of a message is the side that gets it. With given rules, the owner depends only on the message and on its
// physical offset. So all readers find the same owner without knowing each other's progress. That is true even in
// topics that did not exist when a rule was made.
//
//	physical offset   0 ────────── 4000 ────────── 9000 ────────── 12000 ──────────>
//	billing-canary                  [ env='canary' ) [ 5 percent     )
//	billing            all          the others       the others       all
//
// RocketMQ has no counterpart.
package split
