// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// RuntimeInfoHeader is the header of GET_BROKER_RUNTIME_INFO (28). RocketMQ has none.
type RuntimeInfoHeader struct {
	// Extended requests RuntimeInfo.Faults, and the values that only Goddard has, such as GoddardVersionKey.
	Extended bool `header:"extended"`
	// Pending requests the values with PendingPrefix.
	Pending bool `header:"pending,omitempty"`
}

// PendingPrefix begins the names of the numbers of messages that a master still has to deliver itself. The rest of each name says which
// messages these are, in words for operators. RocketMQ's brokers have no such values.
const PendingPrefix = "pending:"

// Some of the names behind PendingPrefix.
const (
	PendingDelayed      = "delayed messages"
	PendingTimers       = "timed messages"
	PendingTransactions = "pending transactions"
)

// AppendTimesKey is the name of a histogram in the state of a broker: "100:12 250:3 ... +:0", the numbers of appends since the
// start by the upper bound of their duration in microseconds.
const AppendTimesKey = "appendTimesMicros"

// TopicRatesKey is the name of a list in the state of a broker: "orders:34.2 payments:0.5", the topics with new messages in the last minute and
// how many there were per second.
const TopicRatesKey = "topicPutTps"

// GoddardVersionKey is the name of Goddard's own version in the state of a broker. RocketMQ's brokers do not have it.
const GoddardVersionKey = "goddardVersion"

// AccessControlKey is the name of the mode of access control in the state of a broker. RocketMQ's brokers do not have it.
const AccessControlKey = "accessControl"

// Values of AccessControlKey.
const (
	AccessOn      = "on"
	AccessLogOnly = "log"
	AccessOff     = "off"
)

// Names of percentages of disk usage in the state of a broker, which follow from its settings. RocketMQ's brokers do not
// have them.
const (
	DiskWarningKey  = "diskWarningPercent"  // above it the broker logs a warning
	DiskCriticalKey = "diskCriticalPercent" // above it the broker removes messages that are not expired, or refuses new ones
)

// KeepsRoomKey is present in the state of a broker while retention can keep room on its disk by removing consumed messages.
const KeepsRoomKey = "retentionKeepsRoom"

// KVTable is a body with a table of names and values, such as runtime info or the key-value settings of a name server.
type KVTable struct {
	Table map[string]string `json:"table"`
}

// TopicList is a body with topic names.
type TopicList struct {
	BrokerAddr string   `json:"brokerAddr,omitempty"`
	TopicList  []string `json:"topicList"`

	// Layouts and Digest are set only if a TopicListHeader asks for them. Layouts is nil if it would be too large.
	Layouts []TopicLayout `json:"goddardLayouts"`
	Digest  Digest        `json:"goddardDigest,omitempty"`
}

// GroupList is a body with the names of consumer groups.
type GroupList struct {
	GroupList []string `json:"groupList"`
	// ReadInOrder is set if one of the groups receives the messages of the topic in order. Only Goddard sets it.
	ReadInOrder bool `json:"readInOrder,omitempty"`
	// Incomplete is set if groups are left out, because the user is confined to another namespace. Only Goddard sets it.
	Incomplete bool `json:"incomplete,omitempty"`
	// Departed is set only on request, see TopicGroupsHeader. Its groups need not be in GroupList.
	Departed []DepartedBacklog `json:"departed,omitempty"`
}

// SendRefusalKey names, in the extended state of a master, the reason why it refuses all sends. It is absent while the
// master accepts them. Goddard only.
const SendRefusalKey = "sendRefusal"

// RefusedTopicsKey names, in the extended state of a master, the topics to which it refuses sends. Spaces separate the names.
// It repeats the faults of the kind RefusedTopic, because the brokers and tools of 1.5.0 know no Fault.
const RefusedTopicsKey = "refusedTopics"

// RefusedTopic is the kind of a Fault about a topic to which a master refuses sends, because its disk is full.
const RefusedTopic = "topic_refused"
