// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package brokerconfig defines the settings of a broker, their defaults and their validation. It also derives values
// from them, such as the advertised address and the shares of memory. It corresponds to RocketMQ's class BrokerConfig.
package brokerconfig
