// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
)

// formatPause is the least time between two attempts to raise the data format, because each may wait for other brokers.
const formatPause = time.Minute

// compressionGate decides whether a master compresses its objects. Every broker that can get the catalog must be able to
// read them, so the data format of the whole group rises first. Until that is possible, uploads continue with plain objects.
type compressionGate struct {
	open    bool
	refused time.Time // is when the last attempt has failed
}

// allows reports whether the next object may be compressed. It may block until it has returned true once.
func (g *compressionGate) allows(term *statelog.Term) bool {
	if g.open || !term.Finished(statelog.Compressed) || time.Since(g.refused) < formatPause {
		return g.open
	}
	g.open = term.Prepare(statelog.Compressed) == nil && term.Write(statelog.Compressed, []byte("{}")).Wait() == nil
	if !g.open {
		g.refused = time.Now()
	}
	return g.open
}
