// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package groupcause turns the faults that brokers find in consumer groups into their causes, for the command line and
// the console.
//
// Each broker checks only its own queues, and knows neither the contents of a message nor what a member does with it.
// So one hung handler can appear as several faults at several brokers. Finder.Causes merges these faults, asks the
// members, and reads the messages.
//
// A blocker is a message that a group does not get past. Its Remedy says what a skip of the message achieves.
//
// RocketMQ has no counterpart.
package groupcause
