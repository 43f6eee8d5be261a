// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

func (m *Message) delivery() Delivery { return m.Delivery }
