// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// ForgetBrokerGroup tells a name server that a stopped broker group will not return, so that AbsentField no longer
// lists it. The response is QUERY_NOT_FOUND if the name server does not know the group. Goddard only.
const ForgetBrokerGroup int32 = 902020

// ForgetBrokerGroupHeader is the header of ForgetBrokerGroup.
type ForgetBrokerGroupHeader struct {
	BrokerName string `header:"brokerName,required"`
}
