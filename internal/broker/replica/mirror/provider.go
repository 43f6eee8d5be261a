// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"fmt"
	"sync"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// partBytes limits the log or the part of an object in one response.
const partBytes = 4 << 20

// Provider serves READ_FOR_MIRROR (901603) at the source. It keeps no progress of mirrors, so they can delay neither sends nor retention.
type Provider struct {
	Store    *store.Store
	Format   *dataformat.Gate
	Tier     *tier.Tier
	Metadata *metadata.Store
	Gate     router.Gate
	Leads    func() bool                       // reports whether the broker is the master, and all messages of earlier masters are readable
	Unshared func() (map[string]string, error) // returns the changed settings that Metadata does not have
	// KeyValues returns the settings of the name server in this process, by namespace. It may be nil.
	KeyValues func() map[string]map[string]string
}

// logBuffers has *[]byte for the bodies of responses.
var logBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Serve handles a request, like a router.HandlerFunc. It blocks.
func (p *Provider) Serve(ctx context.Context, x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ReadForMirrorHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.Offset < 0 || req.Size < 0 {
		return nil, protocol.Errorf(protocol.InvalidParameter, "offset %d or size %d is negative", req.Offset, req.Size)
	}
	if !p.Leads() {
		return nil, protocol.Errorf(protocol.ServiceNotAvailable, "this broker is not the master of its group")
	}
	switch req.Size = min(req.Size, partBytes); req.Part {
	case protocol.MirrorRange:
		if err := dataformat.CheckRelease(req.Format); err != nil {
			return nil, protocol.Errorf(protocol.IllegalOperation, "%v", err)
		}
		p.Format.Mirrored(p.Gate.Caller(x).Addr.String(), req.Format)
		h := &protocol.ReadForMirrorResponse{Confirmed: p.Store.Readable(), StoredFormat: int32(p.Format.Stored())}
		h.Begin, h.Written = p.Store.LogRange()
		h.Compresses = p.Store.LogSizes().Compressed > 0
		return &remoting.Command{Header: header.Of(h)}, nil
	case protocol.MirrorLog:
		return nil, p.sendLog(ctx, x, req.Offset, min(req.Size, p.Store.Readable()-req.Offset))
	case protocol.MirrorObject:
		if err := reserve(ctx, x, req.Size); err != nil {
			return nil, err
		}
		data, found, err := p.Tier.ReadObject(ctx, req.Name, archive.Span{Offset: req.Offset, Size: req.Size})
		if !found {
			err = protocol.Errorf(protocol.NoMessage, "the object %.200q has expired", req.Name)
		}
		return &remoting.Command{Body: data}, err
	case protocol.MirrorMetadata:
		data, err := p.exportMetadata(x)
		return &remoting.Command{Body: data}, err
	}
	return nil, protocol.Errorf(protocol.InvalidParameter, "there is no part %.40q", req.Part)
}

// reserve adds the size of a response to x.Memory. The error wraps budget.ErrNoMemory; the mirror then asks again.
func reserve(ctx context.Context, x *remoting.Exchange, size int64) error {
	if x.Memory.GrowUrgent(int(size)) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, remoting.MemoryWait)
	defer cancel()
	return x.Memory.GrowOrWait(ctx, int(size))
}

// sendLog responds with confirmed bytes of the log, unless it returns an error.
func (p *Provider) sendLog(ctx context.Context, x *remoting.Exchange, offset, size int64) (err error) {
	data := logBuffers.Get().(*[]byte)
	defer logBuffers.Put(data)
	if *data = (*data)[:0]; size > 0 {
		if err := reserve(ctx, x, size); err != nil {
			return err
		}
		if *data, err = p.Store.ReadLog(*data, offset, int(size)); err != nil {
			return protocol.Errorf(protocol.ServiceNotAvailable, "%v", err)
		}
		if p.Store.Info().Flushed < offset+int64(len(*data)) { // after a power failure, the source would have another history
			if err := p.Store.Sync(); err != nil {
				return fmt.Errorf("sync the log: %w", err)
			}
		}
	}
	x.ReplyTo().Send(&remoting.Command{Body: *data})
	return nil
}
