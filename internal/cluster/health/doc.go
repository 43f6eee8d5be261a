// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package health finds servers that run, but work much worse than the others (gray failures). RocketMQ has no
// counterpart.
//
// Each broker measures its machine with a Meter, and sends the resulting Report with its heartbeats. Each controller
// passes the reports to Judge, a pure function that decides which servers are unhealthy. The leader of the controllers
// acts on that decision, the Verdict. Nothing is stored on disk, so a controller needs a few seconds after its start to
// reach a verdict.
//
// # Terms
//
//   - A server is one Goddard process. It can run several brokers, each in a different broker group. Brokers report
//     measurements, but Judge rates whole servers.
//   - A symptom is a measurement that points to a fault. Some results are always symptoms, such as failed disk reads.
//     Others, such as slow disk syncs, are symptoms only if they are much worse than at the other brokers of the broker
//     group.
//   - A server is impaired if Judge concludes that the server causes a symptom, and the symptom has lasted for some
//     time. Only a minority of the servers can be impaired at a time.
//   - The probation is the time that an impaired server must run without symptoms before it counts as healthy again.
//   - The floor of a measurement is its lowest value in the last few seconds. A high floor shows a fault that lasts.
//   - A stall is a single long wait for a follower, see StallMeter. Stalls that recur within a minute show a fault that
//     comes and goes, such as a link that flaps or loses packets.
//
// A wrong judgement of a server's health cannot cause a loss of messages. The rules of replication decide which brokers
// may be the master and which in-sync sets are allowed. The Verdict is used only to choose among these safe options.
package health
