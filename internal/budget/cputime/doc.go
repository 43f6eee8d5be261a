// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package cputime measures the processor time of this process.
package cputime
