// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"bytes"
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// goddardSource is the Source of a Goddard master, which serves it with a Provider.
type goddardSource struct {
	link   Link
	format *dataformat.Gate
	ahead  *readAhead
}

// IsGoddard reports whether settings are those of a Goddard broker.
func IsGoddard(settings map[string]string) bool { return settings["tailCacheBytes"] != "" }

func readPart(ctx context.Context, call Call, h protocol.ReadForMirrorHeader) (*remoting.Command, error) {
	return succeeded(call(ctx, requestTimeout, &remoting.Command{Code: protocol.ReadForMirror, Header: header.Of(&h)}))
}

func (goddardSource) Kind() string { return protocol.MirrorOfGoddard }

func (s goddardSource) Range(ctx context.Context) (Range, error) {
	var h protocol.ReadForMirrorResponse
	resp, err := readPart(ctx, s.link.Call, protocol.ReadForMirrorHeader{Part: protocol.MirrorRange, Format: dataformat.Current})
	if err == nil {
		err = header.Decode(resp.Fields, &h)
	}
	if err != nil {
		return Range{}, err
	}
	if int(h.StoredFormat) > dataformat.Current {
		return Range{}, fmt.Errorf("%w: it uses data format %d. Upgrade the mirror to the version of the source", ErrUnsupported, h.StoredFormat)
	}
	if h.Compresses && !s.format.MayCompress() {
		if err := s.format.InheritCompression(); err != nil {
			return Range{}, err
		}
	}
	return Range{h.Begin, h.Confirmed, h.Written}, s.format.Raise(int(h.StoredFormat))
}

func (s goddardSource) Check(ctx context.Context, offset int64, record []byte) error {
	for at := offset; len(record) > 0; {
		data, err := readLog(ctx, s.link.Call, at, at+int64(len(record)))
		if err != nil {
			return err
		}
		if len(data) == 0 || !bytes.HasPrefix(record, data) {
			return fmt.Errorf("%w: the source lacks the record at offset %d", ErrOtherHistory, offset)
		}
		at, record = at+int64(len(data)), record[len(data):]
	}
	return nil
}

func (s goddardSource) Read(ctx context.Context, offset, end int64) ([]byte, error) {
	return s.ahead.read(ctx, offset, end)
}

// readLog sends one request for the log from offset to end. The response may have fewer bytes.
func readLog(ctx context.Context, call Call, offset, end int64) ([]byte, error) {
	resp, err := readPart(ctx, call, protocol.ReadForMirrorHeader{Part: protocol.MirrorLog, Offset: offset, Size: end - offset})
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}
