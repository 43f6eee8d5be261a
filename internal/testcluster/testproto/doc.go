// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package testproto has a protobuf descriptor set and a matching body, for the tests that show bodies.
package testproto
