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
//   - The floor of a measurement is its lowest value in the last few seconds.
//
// A wrong judgement of a server's health cannot cause a loss of messages. The rules of replication decide which brokers
// may be the master and which in-sync sets are allowed. The Verdict is used only to choose among these safe options.
//
// # Decisions
//
//   - Each broker measures durations, such as those of disk syncs and network round trips. The function symptomOf
//     compares them only with the durations of the other brokers in its broker group. Reason: these brokers write the
//     same log. High load slows all of them alike, so it makes none of them look faulty.
//   - A broker's shortest recent duration (its floor) is compared with the mean durations of the other brokers. Reason:
//     an overloaded machine is slow only at times, but a faulty machine is slow even in its best measurement.
//   - The Meter times the real writes to the log, and makes no test writes. Reason: a server with traffic has real
//     writes to measure. On a server without traffic, a slow disk delays no client, and test writes would only keep the
//     disk from being idle.
//   - If a master runs on server A and its followers lag, Judge may rate A as impaired. The usual cause is a slow
//     network link at A.
//   - If the followers of a master on server B also lag within the same minute, Judge blames neither A nor B. Reason:
//     the cause is probably high load, and replacing the masters would not help. A server that is already impaired
//     still stays so until its probation ends.
package health
