// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safedefaults

// Entry is one of the safe defaults.
type Entry struct {
	Key   string
	Value string // as config.Get returns it, so a duration is a bare number
	// Risk is a sentence that says what happens with the built-in value. The doctor and the console show it.
	Risk string
	// RiskInChinese is the translation of Risk.
	RiskInChinese string
}

// Table lists the safe defaults. Each is a setting of the broker that belongs to the data (see config.OfData), and that
// takes effect without a restart.
var Table = []Entry{
	// Copies of acknowledged messages.

	// Sends and transactions.

	// Retention.

	// Changes that would remove unread messages.

	// Consumers.

	// Members of groups with deliver.to=all.
	{
		Key:           "memberExpirySeconds",
		Value:         "86400",
		Risk:          "A member of a group with deliver.to=all loses its place when it is away for 10 minutes.",
		RiskInChinese: "deliver.to=all 消费组的成员离线 10 分钟后会丢失其消费位置。",
	},

	// Features that RocketMQ turns off.
	{
		Key:           "enablePropertyFilter",
		Value:         "true",
		Risk:          "Consumers with an SQL92 filter are refused.",
		RiskInChinese: "使用 SQL92 过滤的消费者会被拒绝。",
	},
	{
		Key:           "recallMessageEnable",
		Value:         "true",
		Risk:          "A timed message cannot be recalled.",
		RiskInChinese: "定时消息无法撤回。",
	},
}
