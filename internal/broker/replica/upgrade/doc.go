// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package upgrade decides when the upgrade of a broker group is finished, which means that the group may write new data
// formats and can no longer be rolled back.
//
// Data formats are numbered. Until its upgrade is finished, a group writes no format above 4
// (dataformat.Reversible), so that the previous version of Goddard can still read its data.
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
// broker group without controllers, see Open. For a new cluster with controllers, see package controller.
//
// # Copied data
//
// The state of an upgrade, finished or not, is copied together with the data:
//   - from a master to its slaves
//   - from a cluster to its mirror
//   - from a backup to the restored store
//
// An operator can turn a broker group into a cluster, by adding controllers to it. The cluster then takes the state of
// the upgrade from that group. Groups that join later have no effect on it.
//
// RocketMQ has nothing like this package. The page docs/operate/upgrade.md describes upgrades for operators.
package upgrade
