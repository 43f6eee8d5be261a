// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package health finds servers that run, but work much worse than the others (gray failures). RocketMQ has no counterpart.
//
// Each broker measures its machine with a Meter, and sends the Report with its heartbeats. Each controller passes the reports to Judge,
// a pure function, and the leader acts on the Verdict. Nothing is stored: a controller that starts has a verdict after some seconds.
//
//	symptom    a measured value that is bad by itself, or much worse than those of the other brokers of the group
//	impaired   a server that is blamed for a lasting symptom. At most a minority is
//	probation  the time without symptoms after which a server is no longer impaired
//	floor      the lowest value of the last seconds
//
// A verdict never decides which messages are safe. It only chooses among the masters and in-sync sets that the rules of replication allow.
//
// # Decisions
//
//   - Times are compared within a broker group (symptomOf). Reason: its brokers write the same log, so load does not look like a fault.
//   - The floor of a broker is compared with the means of the others. Reason: an overloaded machine has high peaks, a faulty one has no
//     good second.
//   - The Meter times the writes of the log, and makes none of its own. Reason: an idle server delays nobody, and its disk stays idle.
//   - A master is not blamed for lagging followers if another master had them recently (Judge). Reason: only a change of the master shows
//     whether the cause is its link or the load, and one change is enough.
package health
