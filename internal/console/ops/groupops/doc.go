// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package groupops has the operations on consumer groups, their members, lanes and offsets. Programs also use it to
// receive and acknowledge messages over HTTP.
package groupops
