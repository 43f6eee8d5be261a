// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"math"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// page is the requested part of a table.
type page struct {
	first, size int // size is math.MaxInt for the complete table
	known       *protocol.DataVersion
}

// page returns the requested part. It is the complete table if the request has no field of a page, or if
// enableSplitMetadata is off. Slaves, which send after, always get parts: they need the table also if it does not fit into a response.
func pageOf(c *brokerconfig.TopicConfig, first, limit *int32, version string, after *string) (page, error) {
	if after == nil && (!c.SplitMetadata || first == nil && limit == nil && version == "") {
		return page{size: math.MaxInt}, nil
	}
	p := page{size: int(c.SplitMetadataSize)}
	if first != nil {
		p.first = int(*first)
	}
	if limit != nil {
		p.size = min(p.size, int(*limit))
	}
	if version != "" {
		p.known = new(protocol.DataVersion)
		if err := javajson.Unmarshal([]byte(version), p.known); err != nil {
			return page{}, protocol.Errorf(protocol.SystemError, "dataVersion: %v", err)
		}
	}
	return p, nil
}

// readPage returns the requested part of a table, and the total number of entries. If after is set, the part begins after
// that name, and next is the name after which the following part begins, or "" for the last part. Otherwise next is nil.
func readPage[V any](
	table versioned.View[V], p page, after *string,
) (version protocol.DataVersion, part []*V, total int, next *string) {
	if after == nil {
		version, part, total = table.Page(p.first, p.size, p.known)
		return version, part, total, nil
	}
	total = table.Len()
	version, part, last := table.After(*after, p.size)
	return version, part, total, &last
}
