// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package upgrade decides when the upgrade of a broker group is finished. After that, the group cannot be rolled back
// to the previous version. Until then, the group writes nothing in a data format above dataformat.LastAutomatic.
//
// The time at which the upgrade is finished depends on where the data comes from:
//
//   - An upgraded group or cluster is finished by the request FINISH_UPGRADE, or when all servers have run the new
//     version for Config.Delay.
//   - A new cluster is finished from the beginning. See package controller.
//   - A new master without controllers is finished from the beginning. The data format of its directory rises only when
//     it writes the first record of a new kind. Until then, Java slaves can join.
//   - A slave, a mirror or a restored store is finished when its master, its source or its backup is finished.
//   - A cluster that is made from an existing broker group is finished when the upgrade of that group is finished.
//
// If there are controllers, they decide for all broker groups at once. Each master then raises the data format of its
// group.
//
// Config.Delay counts only the time for which the broker runs, so a wrong clock cannot shorten the delay. The delay
// begins again when a server with an older version is seen. It also begins again if the log has grown since the elapsed
// time was last saved, because then the broker has crashed, or the previous version has run in between.
//
// RocketMQ has no counterpart. See docs/operate/upgrade.md.
package upgrade
