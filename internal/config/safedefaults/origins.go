// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safedefaults

// These fields of GET_BROKER_CONFIG tell the defaults from other values of the settings of the data. Only Goddard has
// them. A request with OriginsField gets the others, which have keys separated by spaces.
const (
	OriginsField   = "withOrigins"
	OwnField       = "ownSettings"       // an operator has set them for this broker
	RemovedField   = "removedSettings"   // an operator had set them, and has removed them from the file or the flags
	InheritedField = "inheritedSettings" // their values come from a master or a backup
	SafeField      = "safeSettings"      // they have their safe defaults
)
