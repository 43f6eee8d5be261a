// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// GetNamespaceUsage asks a master what namespaces store there, and how much traffic they have. Goddard only.
const GetNamespaceUsage int32 = 902155

// UsageHeader is the header of GET_NAMESPACE_USAGE.
type UsageHeader struct {
	Namespace string `header:"namespace"` // if empty, all namespaces are reported
	Topics    bool   `header:"topics"`    // asks for Usages.Topics
	MaxAgeMs  int64  `header:"maxAgeMs"`  // is how old the measurement may be
}

// Usages is the body of the response to GET_NAMESPACE_USAGE.
type Usages struct {
	Namespaces map[string]Usage `json:"namespaces"`
	// Partial is true if the stored bytes are too low, because the broker has not measured all queues since its start.
	Partial bool             `json:"partial,omitempty"`
	Topics  map[string]Usage `json:"topics,omitempty"`
}

// Usage is what a namespace or a topic uses. The rates are averages of the last minute.
type Usage struct {
	BytesIn      float64 `json:"bytesInPerSecond" doc:"bytes of the messages that become readable"`
	BytesOut     float64 `json:"bytesOutPerSecond" doc:"bytes of the messages that consumers receive"`
	MessagesIn   float64 `json:"messagesInPerSecond" doc:"messages that become readable, including retries and dead letters"`
	MessagesOut  float64 `json:"messagesOutPerSecond" doc:"messages that consumers receive"`
	StoredBytes  int64   `json:"storedBytes" doc:"size of the stored messages, uncompressed and for one replica; an estimate"`
	WaitingBytes int64   `json:"waitingBytes" doc:"part of storedBytes that waits for its time, or for the decision of a transaction"`
}

// Plus returns the sum of two usages.
func (u Usage) Plus(other Usage) Usage {
	u.BytesIn += other.BytesIn
	u.BytesOut += other.BytesOut
	u.MessagesIn += other.MessagesIn
	u.MessagesOut += other.MessagesOut
	u.StoredBytes += other.StoredBytes
	u.WaitingBytes += other.WaitingBytes
	return u
}

// DiskSizeKey and DiskFreeKey are the keys of GET_BROKER_RUNTIME_INFO for the bytes of the disk with the log. Goddard only.
const (
	DiskSizeKey = "goddardDiskSize"
	DiskFreeKey = "goddardDiskFree"
)
