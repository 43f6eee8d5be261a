// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// DefaultLimits is the name under which the limits for all namespaces are set. Each of these limits applies to a
// namespace that has no value of its own.
const DefaultLimits = "*"

// EndlessRetention is the retention, in hours, that stands for "for ever". No limit is that high.
const EndlessRetention = 1 << 30

// NamespaceAmounts holds the limits of a namespace, or what it uses. As a limit, 0 means none.
type NamespaceAmounts struct {
	Queues         int64 `json:"queues"`                // of all topics together
	RetentionHours int64 `json:"retentionHours"`        // the longest retention that a topic sets
	StoredBytes    int64 `json:"storedBytes,omitempty"` // in the whole cluster: uncompressed, and for one replica
	Topics         int64 `json:"topics"`
}

// NamespaceUsage describes one namespace.
type NamespaceUsage struct {
	Limits NamespaceAmounts `json:"limits"`
	Name   string           `json:"name"`
	// Own has the limits that were set for this namespace, without the defaults. Release 1.5.0 does not send it.
	Own  *NamespaceAmounts `json:"own,omitempty"`
	Used NamespaceAmounts  `json:"used"`
}

// NamespaceList is the body of the responses to LIST_NAMESPACES and LIMIT_NAMESPACE.
type NamespaceList struct {
	Namespaces []NamespaceUsage `json:"namespaces"`
	// Shared is true if the list describes the whole cluster, and false if it describes one broker.
	Shared bool `json:"shared"`
}

// ListNamespacesHeader is the header of LIST_NAMESPACES.
type ListNamespacesHeader struct {
	Namespace string `header:"namespace"` // if empty, all namespaces are listed
}

// LimitNamespaceHeader is the header of LIMIT_NAMESPACE. A nil limit stays as it is, and 0 removes a limit.
type LimitNamespaceHeader struct {
	Namespace      string `header:"namespace,required"`
	RetentionHours *int64 `header:"retentionHours"`
	Topics         *int64 `header:"topics"`
	Queues         *int64 `header:"queues"`
	StoredBytes    *int64 `header:"storedBytes"`
}
