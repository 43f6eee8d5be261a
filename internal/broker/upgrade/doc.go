// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package upgrade decides when the upgrade of a broker group is finished, which means that the group may write new data
// formats and can no longer be rolled back.
//
// Data formats are numbered. Until its upgrade is finished, a group writes no format above 4
// (dataformat.LastAutomatic), so that the previous version of Goddard can still read its data.
//
// When an upgrade counts as finished depends on how the broker group was created:
//
//   - If a broker group or cluster has run the previous version, an operator can finish the upgrade with the request
//     FINISH_UPGRADE. Without that request, the upgrade finishes automatically when all servers have run the new
//     version for Config.Delay. A delay of 0 turns the automatic finish off.
//
//   - A new cluster has no previous version to return to, so its upgrade is finished from the beginning. See package
//     controller.
//
//   - A new broker group without controllers also begins with a finished upgrade. It is new if its master starts on an
//     unused data directory. The master may use every format, but it starts with the oldest one, so that Java slaves
//     can copy its log. It changes to a newer format only when it has to write a record that needs that format.
//
//   - Copied data keeps its upgrade status (finished or unfinished). A slave gets the status from its master. A mirror
//     gets it from the source cluster. A restored store gets it from the backup.
//
//   - A cluster that is made by adding controllers to an existing broker group, say broker-a, takes the upgrade status
//     of broker-a. If the upgrade of broker-a was finished, the cluster does not wait for Config.Delay. If it was
//     unfinished, the cluster waits for FINISH_UPGRADE or Config.Delay, even if a group with a finished upgrade joins
//     later.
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
