// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package health finds servers that run, but work much worse than the others (gray failures). RocketMQ has no
// counterpart.
//
// Each broker measures its machine with a Meter, and sends the resulting Report with its heartbeats. Each controller
// passes the reports to Judge, which is a pure function. The leader of the controllers acts on the resulting Verdict.
// Nothing is stored on disk, so a controller needs a few seconds after its start to reach a verdict.
//
// # Terms
//
//   - A symptom is a measured value that is bad in itself, or much worse than at the other brokers of the broker group.
//   - A server is impaired if a symptom has lasted for some time, and Judge regards this server as its cause. Only a
//     minority of the servers can be impaired at a time.
//   - The probation is the time that an impaired server must run without symptoms before it counts as healthy again.
//   - The floor of a measurement is its lowest value in the last few seconds.
//
// A verdict cannot put messages at risk. The rules of replication decide which brokers may be the master and which
// in-sync sets are allowed. A verdict only chooses among the allowed options.
//
// # Decisions
//
//   - Measured durations are compared only within a broker group (symptomOf). Reason: the brokers of a group write the
//     same log. High load therefore slows all of them, and none looks worse than the others.
//   - A broker's floor, its lowest recent value, is compared with the mean values of the other brokers. Reason: an
//     overloaded machine has high peaks, whereas a faulty machine is slow in every second. So only a faulty machine has
//     a high floor.
//   - The Meter times the real writes of the log, and makes no test writes. Reason: test writes would add
//     information only on a server without traffic. On such a server, a slow disk delays no client, and test writes
//     would keep the disk from being idle.
//   - A master does not count as the cause of lagging followers if the followers of another master have lagged
//     recently (Judge). Reason: followers lag either because of the master's network link or because of high load.
//     If they still lag after the master was replaced, the cause is the load, and replacing the master again would
//     not help.
package health
