// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package upgrade decides when the upgrade of a broker group is finished, which means that the group may write new data
// formats and can no longer be rolled back.
//
// Data formats are numbered. Until its upgrade is finished, a group writes no format above 4
// (dataformat.LastAutomatic), so that the previous version of Goddard can still read its data.
//
// # Finishing an upgrade
//
// An operator can finish an upgrade with the request FINISH_UPGRADE. Otherwise it finishes automatically when all
// servers have run the new version for Config.Delay. A delay of 0 turns the automatic finish off.
//
// In a cluster with controllers, the controllers finish the upgrade for all broker groups at once, including groups
// that join later. Each master then allows its group to write the data format of the new version.
//
// # New installations
//
// A new installation has no previous version to return to, so it may use all formats from the beginning. For a new
// cluster with controllers, see package controller.
//
// A broker group without controllers is new if its master starts on an unused data directory. This master is allowed to
// write the newest format. But it moves to a higher format only when a record needs it, so that Java slaves can copy
// its log for as long as possible.
//
// # Copied data
//
// Whether an upgrade is finished is passed on together with the data:
//   - from a master to its slaves
//   - from a cluster to its mirror
//   - from a backup to the restored store
//   - from a broker group to the cluster that an operator makes by adding controllers to it (groups that join later
//     have no effect)
//
// # Counting the delay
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
