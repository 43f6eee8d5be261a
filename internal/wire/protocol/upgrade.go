// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Requests about the end of an upgrade; Goddard only. Each has an UpgradeHeader, and the body of each response is an UpgradeStatus.
const (
	GetUpgrade              int32 = 902500 // admin to broker
	FinishUpgrade           int32 = 902501 // admin to master
	ControllerGetUpgrade    int32 = 902502 // broker to controller
	ControllerFinishUpgrade int32 = 902503 // broker to controller
)

// FinishedFormatKey names UpgradeStatus.Finished in the state of a broker, see RuntimeInfoHeader.
const FinishedFormatKey = "finishedDataFormat"

// UpgradeHeader is the header of the requests above. Only controllers read it.
type UpgradeHeader struct {
	Group string `header:"brokerName,omitempty"` // of the sender
}

// UpgradeStatus describes the upgrade of a broker group, or of the cluster of a controller.
type UpgradeStatus struct {
	Newest   int              `json:"newestFormat"`   // the highest data format that the responding server understands
	Finished int              `json:"finishedFormat"` // the highest data format that may be written
	Blockers []UpgradeBlocker `json:"obstacles,omitempty"`

	// Only brokers set the following fields.

	// Automatic is set if the upgrade finishes by itself after SecondsLeft without blockers.
	Automatic   bool  `json:"automatic,omitempty"`
	SecondsLeft int64 `json:"secondsLeft,omitempty"`
	Mirror      bool  `json:"mirror,omitempty"` // the upgrade finishes with that of the mirror's source

	// Inherits is set by a controller whose cluster was made from the data of the sender's group. If that group's upgrade is finished, the
	// cluster has no earlier version to go back to.
	Inherits bool `json:"inherits,omitempty"`
}

// UpgradeBlocker is a server that keeps a data format from rising.
type UpgradeBlocker struct {
	Step  string `json:"step"`            // what an operator has to do
	Older bool   `json:"older,omitempty"` // the server has an older version. Otherwise its version is unknown
}
