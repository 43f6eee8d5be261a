// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package header converts between the extFields of a command, which are keys and values as text, and structs with tags.
//
// It is used by package remoting, which sends and receives extFields, and by package protocol, which defines their structs
// (RocketMQ: extFields of RemotingCommand, CommandCustomHeader).
package header
