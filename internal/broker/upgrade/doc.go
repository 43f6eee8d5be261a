// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package upgrade decides when a broker group gives up the way back to the previous version. Until its upgrade is finished, nothing of a data
// format above dataformat.LastAutomatic is written.
//
//	situation                              the upgrade is finished
//	upgraded group or cluster              by FINISH_UPGRADE, or when all servers have run the new version for Config.Delay
//	new cluster                            from the beginning, see package controller
//	new master without controllers         from the beginning. Its directory rises with the first new record, so Java slaves can still join
//	slave, mirror, restored store          when that of its master, source or backup is
//	cluster made from one of the above     when that of its first group is
//
// With controllers, they decide for all groups at once, and each master then raises the format of its group.
//
// The delay counts running time, so a wrong clock cannot shorten it. It begins again when an older server is seen, and when the log has grown
// since the time was saved: the broker has crashed, or the previous version has run meanwhile.
//
// RocketMQ has no counterpart. See docs/operate/upgrade.md.
package upgrade
