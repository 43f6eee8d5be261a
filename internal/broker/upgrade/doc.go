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
//   - A new master without controllers also starts with a finished upgrade. But it keeps the older data format until a
//     record needs the newer one, because Java slaves can copy only the older format.
//
//   - Copied data keeps its upgrade status (finished or unfinished). A slave has the status of its master, a mirror
//     that of its source cluster, and a restored store that of its backup.
//
//   - If an existing broker group is turned into a cluster with controllers, the cluster's upgrade counts as finished
//     if the group's upgrade was finished.
//
// In a cluster with controllers, the controllers finish the upgrade for all broker groups at once. Each master then
// allows its group to write the data format of the new version.
//
// The delay before an upgrade finishes automatically (Config.Delay) counts only the time for which the broker runs.
// That time is measured with the monotonic clock, so a wrong time of day cannot shorten the delay. The count restarts
// from zero when a server with an older version is seen.
//
// The wait before an upgrade finishes automatically (Config.Delay) also restarts from zero after a crash, and after the
// previous version has run on the same data. To detect both cases, the broker saves two values at every clean stop: how
// long it has waited, and where its log ends. If the log is longer at the next start, some process has written to it
// without saving these values. Either that process has crashed, or it was a broker of the previous version.
//
// RocketMQ has nothing like this package. The page docs/operate/upgrade.md describes upgrades for operators.
package upgrade
