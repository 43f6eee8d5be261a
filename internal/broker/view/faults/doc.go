// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package faults finds what is wrong with a broker, as far as the broker can tell by itself. GET_BROKER_RUNTIME_INFO returns the
// faults, and package admin/findings shows each as a finding. That package judges what needs the facts of several servers.
//
// The file checks.go has all kinds of faults. RocketMQ has no such class.
package faults
