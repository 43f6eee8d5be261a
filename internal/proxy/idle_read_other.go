// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !unix

package proxy

import (
	"net"

	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/transport/admission"
)

func withoutIdleBuffer(c *metered.Conn, _ *admission.Conn) net.Conn { return c }
