// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package converge keeps the topics, consumer groups and settings of a broker the same as in the metadata of its cluster.
//
// Both sides can change. The controllers decide changes for the whole cluster, also while a broker group has no master. A master creates
// topics and groups without them, and takes requests that are meant for it alone. So the master compares both with their last agreement:
//
//			changed since the agreement    the master
//			the definition                 changes its table, which its slaves copy as always
//			its table                      reports the change to the controllers
//			both                           reports its change: it has confirmed it to somebody
//
//		  - definition: the entry of a topic or group in the metadata, see metadata.Definition
//		  - agreement: the settings when table and definition were last the same. All brokers of the group have the agreements
//		  - import: the first comparison of a broker group with the table of new controllers. It changes nothing that the group has
//	  - marker: a position in the log that is stored with the agreements, see freshness.go
//
// A name does not identify a topic. In the metadata, a creation is identified by the source, which is the id of the cluster, and by the time of
// the deletion before it. In a broker group, it is identified by the position in the log at which it began. An agreement connects the two.
//
// Only a recorded deletion of the same creation removes anything. RocketMQ has no counterpart.
package converge
