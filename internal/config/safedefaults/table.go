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

// Table lists the safe defaults. Each is a setting of the broker that takes effect without a restart. All but
// minInSyncReplicas belong to the data (see config.OfData). Its default follows the marker like the others, but a value
// that a user gives is not inherited, because a mirror or a restored server may have fewer replicas.
var Table = []Entry{
	// Copies of acknowledged messages.
	{
		Key:           "minInSyncReplicas",
		Value:         "0",
		Risk:          "A master that has lost its replicas acknowledges messages that are on only one disk.",
		RiskInChinese: "失去所有副本的 Master 仍会确认只保存在一块磁盘上的消息。",
	},
	{
		Key:           "failUnconfirmedSends",
		Value:         "true",
		Risk:          "Java producers get no exception for a message that is not yet on disk or at the replicas.",
		RiskInChinese: "消息尚未刷盘或尚未复制到副本时，Java 生产者不会收到异常。",
	},

	// Sends and transactions.
	{
		Key:           "allowSendWithoutWait",
		Value:         "false",
		Risk:          "Messages with WAIT=false, such as all those of rocketmq-spring up to 2.2.1, are acknowledged before they are safe.",
		RiskInChinese: "带有 WAIT=false 的消息（例如 rocketmq-spring 2.2.1 及更早版本发送的所有消息）在安全保存之前就会被确认。",
	},
	{
		Key:           "transactionCheckMax",
		Value:         "0",
		Risk:          "A committed transaction is not delivered if its producer cannot tell the outcome during 15 checks.",
		RiskInChinese: "如果生产者在 15 次回查中都无法给出结果，已提交的事务也不会被投递。",
	},

	// Retention.
	{
		Key:           "holdUnreadMessages",
		Value:         "true",
		Risk:          "A full disk removes messages that a consumer group has not read, and refuses no send before that.",
		RiskInChinese: "磁盘写满时会删除消费组尚未消费的消息，且此前不会拒绝发送。",
	},
	{
		Key:           "unreadReservedTime",
		Value:         "336",
		Risk:          "Unread messages and dead letters expire with the retention time, even if the disk is empty.",
		RiskInChinese: "即使磁盘空闲，未消费的消息和死信也会在保留时间结束时过期。",
	},

	// Changes that would remove unread messages.
	{
		Key:           "refuseLossyChanges",
		Value:         "true",
		Risk:          "A mistyped limit removes unread messages, and a client that creates its topic with fewer queues hides some.",
		RiskInChinese: "输错的限制会删除未读消息；客户端用更少的队列重新创建主题时，部分未读消息会被隐藏。",
	},

	// Consumers.
	{
		Key:           "filterRolloutTimeout",
		Value:         "3600000",
		Risk:          "While a deployment changes the filter of a group, the group skips messages that only some members want.",
		RiskInChinese: "发布过程中更改消费组的过滤条件时，消费组会跳过只有部分成员需要的消息。",
	},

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
