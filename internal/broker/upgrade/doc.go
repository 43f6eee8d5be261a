// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package upgrade decides when the upgrade of a broker group is finished, which means that the group may write new data
// formats and can no longer be rolled back.
//
// Until its upgrade is finished, a broker group can be rolled back to the previous version. To keep its data readable
// for that version, the group uses no data format newer than dataformat.LastAutomatic. After the upgrade is finished, a
// rollback is no longer possible.
//
// When an upgrade counts as finished depends on how the broker group was created:
//
//   - An existing broker group or cluster finishes its upgrade when an operator sends the request FINISH_UPGRADE. It
//     also does so automatically when all servers have run the new version for Config.Delay.
//
//   - A new cluster has no previous version to return to, so its upgrade is finished from the beginning. See package
//     controller.
//
//   - A master without controllers that starts on an unused data directory has no previous version either. So it may
//     write the newest data format from the beginning. It still keeps the older format until a record needs the newer
//     one, because Java slaves can copy only the older format.
//
//   - Copied data keeps its upgrade status (finished or unfinished). A slave gets the status from its master. A mirror
//     gets it from the source cluster. A restored store gets it from the backup.
//
//   - An operator can form a cluster by adding controllers to an existing broker group. If that group has finished its
//     upgrade, the cluster's upgrade finishes without the delay. Groups that join later do not have this effect.
//
// In a cluster with controllers, the controllers finish the upgrade for all broker groups at once. Each master then
// allows its group to write the data format of the new version.
//
// Each broker counts how much of Config.Delay has passed. It counts only while it runs. It uses the monotonic clock, so
// a wrong time of day cannot shorten the delay. The count restarts from zero in three cases:
//   - The broker learns that another server runs an older version.
//   - The broker has crashed.
//   - The previous version has run on the broker's data.
//
// The broker detects the last two cases by the end of its log. At every clean stop, it saves the count and the offset
// of that end. A broker that crashes, or runs the previous version, extends the log without saving these values. So the
// next start uses the saved count only if the log still ends at the saved offset.
//
// RocketMQ has nothing like this package. The page docs/operate/upgrade.md describes upgrades for operators.
package upgrade
