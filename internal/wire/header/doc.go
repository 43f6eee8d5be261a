// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package header converts between the header fields of a command and Go structs with field tags. The header fields,
// which RocketMQ calls extFields, are pairs of a key and a value, both as text.
//
// Package remoting uses this package to send and receive the fields, and package protocol defines the structs
// (RocketMQ: extFields of RemotingCommand, CommandCustomHeader).
package header
