// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package clusterkey

import "net"

var dialer net.Dialer
