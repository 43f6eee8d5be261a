// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import "github.com/pires/go-proxyproto"

// nginx writes a TCP6 header with one IPv4 address if its client and its server have different families. The option
// is not set in package admission, because applications import that through the client.
func init() { proxyproto.V1AcceptIPv4InTCP6 = true }
