// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import "github.com/goddard-mq/goddard/internal/broker/state"

// StateTables returns the stateful parts of the broker, for the test of their contract. They must not be changed.
func (b *Broker) StateTables() []*state.Component { return b.state.Probe().Components() }
