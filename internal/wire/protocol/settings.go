// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// BrokerConfigResponse is the header of the response to GET_BROKER_CONFIG (26); the body is lines of key=value.
type BrokerConfigResponse struct {
	Version string `header:"version"` // JSON of a DataVersion
}

// UnsetBrokerConfigHeader is the header of UNSET_BROKER_CONFIG (902050, Goddard only), which discards the values that
// requests have given to settings. The request may have a Scope.
type UnsetBrokerConfigHeader struct {
	Keys string `header:"keys,required"` // separated by spaces
}
