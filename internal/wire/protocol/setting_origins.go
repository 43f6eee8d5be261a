// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// These fields of GET_BROKER_CONFIG tell the defaults from other values of the settings of the data. Only Goddard has
// them. A request with SettingOriginsField gets the others, which have keys separated by spaces.
const (
	SettingOriginsField    = "withOrigins"
	OwnSettingsField       = "ownSettings"       // an operator has set them for this broker
	RemovedSettingsField   = "removedSettings"   // an operator had set them, and has removed them from the file or the flags
	InheritedSettingsField = "inheritedSettings" // their values come from a master or a backup
)
