// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// Savings is what compression saves on the disk of a broker.
type Savings struct {
	PlainBytes int64 `json:"uncompressedBytes" doc:"size of the commit log and the segments without compression, in bytes"`
	SavedBytes int64 `json:"savedBytes" doc:"number of bytes by which they are smaller on disk"`
	LogFiles   int64 `json:"compressedLogFiles" doc:"number of compressed files in the commit log"`
}

// Savings returns what compression saves at the broker, or nil if the broker does not report that.
func (n *NodeInfo) Savings() *Savings {
	if _, has := n.Table[protocol.SavedBytesKey]; !has {
		return nil
	}
	return &Savings{
		PlainBytes: int64(n.Number(protocol.PlainBytesKey)),
		SavedBytes: int64(n.Number(protocol.SavedBytesKey)),
		LogFiles:   int64(n.Number(protocol.CompressedFilesKey)),
	}
}

// Ratio returns the part of the uncompressed size that is saved, from 0 to 1.
func (s *Savings) Ratio() float64 { return float64(s.SavedBytes) / float64(max(s.PlainBytes, 1)) }
