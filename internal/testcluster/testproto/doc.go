// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package testproto provides a sample message body in protobuf, and the descriptor set that is needed to decode it.
// Tests use them to check how message bodies are displayed.
package testproto
