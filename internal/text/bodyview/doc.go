// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package bodyview makes the bodies of messages readable, for the command line and the console. It indents JSON, splits
// JSON into tokens that can be coloured, and converts protobuf to JSON.
//
// JSON is never parsed into values. So numbers, escapes, repeated keys and the order of keys stay as they were sent.
package bodyview
