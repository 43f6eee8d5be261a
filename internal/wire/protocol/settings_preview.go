// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// PreviewSettings asks a broker what its settings would be after a change. It changes nothing. The body of the request is
// a SettingsQuery, and that of the response is a SettingsPreview. Only Goddard has this request.
const PreviewSettings int32 = 902175

// SettingsQuery is a change of broker settings. Without Set and Unset, it asks for the present state of all settings.
type SettingsQuery struct {
	Set   map[string]string `json:"set,omitempty"`
	Unset []string          `json:"unset,omitempty"`
	// Reach says whose values Unset discards.
	Reach Reach `json:"reach,omitempty"`
}

// Reach is the part of a cluster to which a change of settings applies.
type Reach string

// Values of Reach.
const (
	ReachCluster Reach = "cluster"
	ReachGroup   Reach = "group"
	ReachBroker  Reach = "broker"
)

// SettingsPreview answers a SettingsQuery.
type SettingsPreview struct {
	// Settings has an element for each key of the query that the broker knows.
	Settings map[string]SettingPreview `json:"settings"`
	// DiskPercent is the used part of the disk with the log.
	DiskPercent int32 `json:"diskPercent"`
}

// SettingPreview describes one setting. Secrets in its values are hidden.
type SettingPreview struct {
	Old string `json:"old"`
	New string `json:"new"`
	// Invalid says why the broker would not take the value.
	Invalid string `json:"invalid,omitempty"`
	// Unused says why the value has no effect, or another one than it says. The text follows the key in a sentence.
	Unused string `json:"unused,omitempty"`
	// Restart is true if New takes effect only after a restart.
	Restart bool `json:"restart,omitempty"`
	// Requested is true if a request has set Old, so that it can be unset.
	Requested bool `json:"requested,omitempty"`
	// Pinned is the value that a flag or an environment variable sets at each start, or nil.
	Pinned *string `json:"pinned,omitempty"`
	// Needs is the consent without which the broker refuses New, because Pinned would lower that limit again.
	Needs Consent `json:"needs,omitempty"`
	// Shared is true if New is a value of the cluster or of the broker group that an unset leaves in force. In the present
	// state, it is true if there is such a value.
	Shared bool `json:"shared,omitempty"`
}
