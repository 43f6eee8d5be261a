// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dataformat

// MayCompress reports whether the broker may compress its own files, such as those of the log. It returns false until the
// upgrade to V11 is finished, and so during a migration from RocketMQ. It does not block.
func (g *Gate) MayCompress() bool { return g.Finished() >= V11 }

// InheritCompression is like MarkCompressed for a directory whose log comes from a broker that compresses. That broker has
// finished the upgrade, which the copy would otherwise learn only with the tables, when its disk may be full already.
func (g *Gate) InheritCompression() error {
	g.Finish(V11)
	return g.MarkCompressed()
}

// MarkCompressed is called before the broker writes a compressed file. Earlier releases refuse the directory from then
// on. The records keep their format, so older brokers can still copy the log.
func (g *Gate) MarkCompressed() error { return g.MarkLocal(V11) }
