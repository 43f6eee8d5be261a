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
//   - A server is impaired if it is blamed for a lasting symptom. Only a minority of the servers can be impaired at a
//     time.
//   - The probation is the time that an impaired server must run without symptoms before it counts as healthy again.
//   - The floor of a measurement is its lowest value in the last few seconds.
//
// A verdict never decides which messages are safe. The rules of replication decide which masters and in-sync sets are
// allowed, and a verdict only chooses among them.
//
// # Decisions
//
//   - Measured durations are compared only within a broker group (symptomOf). Reason: the brokers of a group write the
//     same log, so high load does not look like a fault.
//   - A broker's floor, its lowest recent value, is compared with the mean values of the other brokers. Reason: an
//     overloaded machine has high peaks, whereas a faulty machine is slow in every second.
//   - The Meter times the real writes of the log, and makes no test writes. Reason: an idle server delays nobody, and
//     its disk should stay idle.
//   - A master is not blamed for lagging followers if the followers of another master have lagged recently (Judge).
//     Reason: only a change of the master shows whether the cause is the master's network link or the load, and one
//     change is enough to show it.
package health
