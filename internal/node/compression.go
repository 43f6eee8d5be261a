// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"strconv"

	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/node/metrics"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// setUpCompression creates n.compression and its metrics. A server without a broker has the default mode.
func (n *node) setUpCompression() {
	n.compression = &remoting.Compression{
		Side:    compression.Side{Mode: compression.Auto, Rack: n.cfg.Rack},
		Process: strconv.FormatUint(n.process, 36),
		Permits: confidential.MayCompress,
	}
	if b := n.cfg.Broker; b != nil {
		n.compression.Side.Mode = b.Replication.Compression
	}
	n.registry.MustRegister(metrics.CompressedResponses(n.compression.Bytes))
}

// backupCompression returns the compression of scheduled backups, which ask every other server for it.
func (n *node) backupCompression() *remoting.Compression {
	always := remoting.AlwaysCompress()
	always.Process = n.compression.Process
	return always
}
