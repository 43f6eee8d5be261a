// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import "errors"

// RocketMQValues lists the values with which a broker behaves like RocketMQ where Goddard's default avoids a loss, or
// turns a feature on. They are ordinary settings. The page docs/rocketmq/defaults.md has them as one block.
var RocketMQValues = []KV{
	{"minInSyncReplicas", "1"},
	{"failUnconfirmedSends", "false"},
	{"allowSendWithoutWait", "true"},
	{"transactionCheckMax", "15"},
	{"holdUnreadMessages", "false"},
	{"unreadReservedTime", "0"},
	{"refuseLossyChanges", "false"},
	{"filterRolloutTimeout", "0"},
	{"memberExpirySeconds", "600"},
	{"enablePropertyFilter", "false"},
	{"recallMessageEnable", "false"},
}

// A broker shows the setting DefaultsKey=SafeDefaults to those that copy it, and saves it with its data. This mark says
// that each of RocketMQValues that the broker has was chosen by an operator. A Java broker has no such mark. The previous
// release uses RocketMQValues for data without the mark, so the mark also keeps a downgrade from removing unread messages.
const (
	DefaultsKey  = "defaultSettings"
	SafeDefaults = "safe"
)

// ErrOneSetOfDefaults is the answer to a request for other defaults than SafeDefaults.
var ErrOneSetOfDefaults = errors.New("there is only one set of defaults: remove this choice. To behave like RocketMQ, " +
	`paste the block "RocketMQ's values" of docs/rocketmq/defaults.md into the configuration file`)
