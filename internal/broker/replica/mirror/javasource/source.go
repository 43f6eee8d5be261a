// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javasource

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Results of Source.Kind.
const (
	kindPlain      = "java"
	kindDLedger    = "java-dledger"
	kindController = "java-controller"
)

const (
	requestTimeout = 15 * time.Second
	readBytes      = 2 << 20 // Read returns when it has so many
	// readTime is after how long Read returns what it has, so that a slow source still shows progress.
	readTime = 250 * time.Millisecond
)

// source implements mirror.Source.
type source struct {
	link   mirror.Link
	kind   string
	log    logRange
	window window
	at     *cursor // nil before the first Check or Read
	result []byte

	headerFile int64 // start of the file for which header is known, or -1
	header     int64 // bytes before each record in that file
}

// cursor is the same boundary between two records in both logs.
type cursor struct {
	source int64 // with DLedger, the header of the next record is here
	mirror int64
}

// Open returns the log of the Java broker behind a link. It is a mirror.Opener.
func Open(_ context.Context, l mirror.Link) (mirror.Source, error) {
	if size := l.Settings["mappedFileSizeCommitLog"]; size != strconv.FormatInt(l.FileSize, 10) {
		return nil, fmt.Errorf("%w: mappedFileSizeCommitLog is %q at %s and %d here; the source needs RocketMQ 4.9 or later, and the same size at all brokers of %s",
			mirror.ErrUnsupported, size, l.Addr, l.FileSize, l.Group)
	}
	s := &source{link: l, kind: kindPlain, headerFile: -1}
	switch {
	case l.Settings["enableDLegerCommitLog"] == "true":
		s.kind = kindDLedger
	case l.Settings["enableControllerMode"] == "true":
		s.kind = kindController
	}
	s.log.askHA = s.kind != kindDLedger
	s.window.view = func(ctx context.Context, pos int64) ([]byte, error) {
		return s.call(ctx, protocol.ViewMessageByID, header.Of(&viewHeader{Offset: pos}))
	}
	return s, nil
}

// viewHeader is protocol.ViewRequest without a topic, because a chunk has many.
type viewHeader struct {
	Offset int64 `header:"offset,required"`
}

func (s *source) Kind() string { return s.kind }

// call returns the body of a response. For another code than SUCCESS, the error wraps a *protocol.Error.
func (s *source) call(ctx context.Context, code int32, fields header.Encoder) ([]byte, error) {
	resp, err := s.link.Call(ctx, requestTimeout, &remoting.Command{Code: code, Header: fields})
	if err == nil && resp.Code != protocol.Success {
		err = protocol.Errorf(resp.Code, "%s", resp.Remark)
	}
	if err != nil {
		return nil, fmt.Errorf("%s at %s: %w", protocol.CodeName(code), s.link.Addr, err)
	}
	return resp.Body, nil
}

// refused reports whether the broker has answered with an error.
func refused(err error) bool {
	_, ok := errors.AsType[*protocol.Error](err)
	return ok
}

func (s *source) fileStart(pos int64) int64 { return pos - pos%s.link.FileSize }

// Read returns whole records and blanks.
func (s *source) Read(ctx context.Context, offset, end int64) ([]byte, error) {
	if err := s.continueAt(ctx, offset); err != nil {
		return nil, err
	}
	if s.result = s.result[:0]; cap(s.result) > 4*maxChunk { // after a large blank
		s.result = nil
	}
	for began := time.Now(); s.at.mirror < end && len(s.result) < readBytes && time.Since(began) < readTime; {
		longer, err := s.appendNext(ctx, s.result)
		if errors.Is(err, errUnconfirmed) || err != nil && len(s.result) > 0 { // the mirror gets all that is before a damaged record
			break
		} else if err != nil {
			return nil, err
		}
		s.result = longer
	}
	return s.result, nil
}

// appendNext appends the record or blank at the cursor as the mirror stores it, and moves the cursor.
func (s *source) appendNext(ctx context.Context, dst []byte) ([]byte, error) {
	at := s.at
	if at.source >= s.log.confirmed {
		return nil, errUnconfirmed
	}
	header, err := s.headerAt(ctx, at.source)
	if err != nil {
		return nil, err
	}
	pos, fileEnd := at.source+header, s.fileStart(at.source)+s.link.FileSize
	record, properties, err := s.record(ctx, pos, fileEnd)
	if errors.Is(err, message.ErrBlank) {
		if s.log.confirmed < fileEnd {
			return nil, errUnconfirmed
		}
		dst = appendBlank(dst, fileEnd-at.mirror)
		s.moveTo(cursor{fileEnd, fileEnd})
		return dst, nil
	} else if err != nil {
		return nil, fmt.Errorf("read the log of %s at %d: %w", s.link.Addr, pos, err)
	}
	before := len(dst)
	at.source = pos + int64(len(record))
	dst = appendPadded(dst, record, properties, at.mirror, paddedEnd(at.source, header, s.link.FileSize))
	at.mirror += int64(len(dst) - before)
	return dst, nil
}

// record returns the record at a position of the source, and the length of its properties. The store verifies the body.
func (s *source) record(ctx context.Context, pos, fileEnd int64) (record []byte, properties int, err error) {
	if pos+int64(message.BodyPos(0)) > fileEnd {
		return nil, 0, message.ErrBlank
	}
	record, err = s.window.record(ctx, pos, min(s.log.confirmed, fileEnd))
	if errors.Is(err, errUnconfirmed) && s.log.confirmed >= fileEnd || pos+int64(len(record))+message.BlankSize > fileEnd {
		return nil, 0, errors.New("the record does not fit into its file")
	} else if err != nil {
		return nil, 0, err
	}
	var r message.Record
	if _, err := message.DecodeRecord(record, &r, false); err != nil {
		return nil, 0, err
	}
	if r.PhysicalOffset != pos {
		return nil, 0, fmt.Errorf("the physical offset in the record is %d", r.PhysicalOffset)
	}
	return record, len(r.Properties), nil
}

// headerAt returns how many bytes precede each record in the file that has pos. A broker that was switched to DLedger still has its older
// files, without headers.
func (s *source) headerAt(ctx context.Context, pos int64) (int64, error) {
	file := s.fileStart(pos)
	if s.kind != kindDLedger || file == s.headerFile {
		return s.header, nil
	}
	first, err := s.window.view(ctx, max(file, s.log.begin))
	switch {
	case err != nil:
		return 0, err
	case len(first) == 1: // a header begins with the magic number 1, which the broker takes for a size
		s.header = entryHeader
	case len(first) >= message.BlankSize:
		s.header = 0
	default:
		return 0, fmt.Errorf("log file %020d of %s begins neither with a record nor with a DLedger entry", file, s.link.Addr)
	}
	s.headerFile = file
	return s.header, nil
}
