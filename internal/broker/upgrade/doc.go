// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package upgrade decides when the upgrade of a broker group is finished, which means that the group may write new data
// formats and can no longer be rolled back.
//
// Data formats are numbered. Until its upgrade is finished, a group writes no format above 4
// (dataformat.LastAutomatic), so that the previous version of Goddard can still read its data.
//
// If a broker group or cluster has run the previous version, an operator can finish the upgrade with the request
// FINISH_UPGRADE. Without that request, the upgrade finishes automatically when all servers have run the new version
// for Config.Delay. A delay of 0 turns the automatic finish off.
//
// A new installation has no previous version to return to, so its upgrade is finished from the beginning:
//   - For a new cluster with controllers, see package controller.
//   - A broker group without controllers is new if its master starts on an unused data directory. So that Java slaves
//     can copy its log, this master writes the oldest format until a record needs a newer one.
//
// Existing data keeps its upgrade status (finished or unfinished) when it is copied or reused:
//   - A slave gets the status from its master, a mirror from its source cluster, and a restored store from the backup.
//   - If an operator makes a cluster by adding controllers to the group broker-a, the cluster gets the status of
//     broker-a. Groups that join later do not change that status.
//
// In a cluster with controllers, the controllers finish the upgrade for all broker groups at once, including groups
// that join later. Each master then allows its group to write the data format of the new version.
//
// Each broker counts how much of Config.Delay has passed. It counts only while it runs. It uses the monotonic clock, so
// a wrong time of day cannot shorten the delay. The count restarts from zero in three cases:
//   - The broker learns that another server runs an older version.
//   - The broker has crashed.
//   - An operator has rolled the broker back to the previous version, and then upgraded it again.
//
// The broker detects a crash or a rollback as follows:
//  1. At every clean stop, the broker saves two values: the counted time, and the offset at which its log ends.
//  2. A run that crashes, or uses the previous version, appends to the log but does not save these values.
//  3. The next start finds that the log no longer ends at the saved offset, and discards the counted time.
//
// RocketMQ has nothing like this package. The page docs/operate/upgrade.md describes upgrades for operators.
package upgrade
