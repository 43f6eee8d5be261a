// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import "github.com/goddard-mq/goddard/internal/broker/brokerconfig"

// Config holds the settings of a broker. It is defined in package brokerconfig, so that handlers can read it.
type Config = brokerconfig.Config

// DefaultConfig returns the default settings.
func DefaultConfig() Config { return brokerconfig.DefaultConfig() }
