// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lost remembers the wanted messages that a master has lost, so that each loss becomes a finding. RocketMQ has no
// counterpart.
//
// A loss is the removal or destruction of messages that a group holds, of dead letters that were not resent, or of
// messages with a long retention time. The expiry of unread messages is one too, until their group is abandoned. These are
// no losses: a purge, a skip, and the removal of messages that were only spare.
//
// The broker that was the master at the time reports a loss in its runtime information for protocol.LostFor, also after
// a restart or an election. Package admin/findings takes it from there.
package lost
