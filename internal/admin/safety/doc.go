// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package safety has the rules that tell what a change costs: unread messages, the order of keys, or deduplication.
//
// Its functions change nothing. They return warnings, which the command line, the console and mqadmin only show. A front end may refuse a
// change whose warning is a loss; mqadmin never does, because RocketMQ's tool does not.
package safety
