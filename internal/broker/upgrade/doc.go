// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package upgrade decides when the upgrade of a broker group is finished. After that, the group cannot be rolled back
// to the previous version. Until then, the group writes nothing in a data format above dataformat.LastAutomatic,
// because the previous version might not be able to read it.
//
// The time at which the upgrade is finished depends on where the data comes from:
//
//   - The upgrade of an existing broker group or cluster is finished when an operator sends the request FINISH_UPGRADE,
//     or when all servers have run the new version for Config.Delay.
//   - A new cluster has no previous version to return to, so its upgrade counts as finished from the beginning. See
//     package controller.
//   - The same holds for a new master without controllers. But the data format of its directory rises only when it
//     first writes a record that needs the newer format. Until then, Java slaves can still copy its log.
//   - A slave takes the state of the upgrade from its master, a mirror from its source, and a restored store from its
//     backup.
//   - A cluster that is made from an existing broker group takes the state of the upgrade from that group.
//
// If there are controllers, they decide for all broker groups at once. Each master then raises the data format of its
// group.
//
// Config.Delay counts only the time for which the broker runs, so a wrong clock cannot shorten the delay. The delay
// begins again when a server with an older version is seen.
//
// The delay also begins again after a crash, or if the previous version has run in between. The broker detects both
// at its start. A clean stop saves the elapsed time, so if the log has grown since that time was last saved, one of
// the two has happened.
//
// RocketMQ has no counterpart. See docs/operate/upgrade.md.
package upgrade
