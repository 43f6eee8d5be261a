// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package search

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// isBatch reports whether the body of a record holds several messages.
func isBatch(r *message.Record) bool {
	const flags = message.FlagInnerBatch | message.FlagNeedUnwrap
	return r.SysFlag&flags == flags
}

// matchesRecord reports whether the message of a record, or any message of a batch, meets the conditions.
func (s *step) matchesRecord(ctx context.Context, r *message.Record) (bool, error) {
	if !isBatch(r) {
		matches := s.matcher.Properties(r.Properties)
		if !matches || !s.matcher.NeedsBody() {
			return matches, nil
		}
	}
	if r.SysFlag&message.FlagCompressed == 0 {
		return s.matchesBody(ctx, r, r.Body, 0)
	}
	// The size of the decompressed body is unknown. Reserve little memory first, and try again if that is too little.
	for limit := max(8*len(r.Body), 64<<10); ; limit *= 4 {
		limit = min(limit, message.DefaultMaxDecompressed)
		matches, err := s.matchesCompressed(ctx, r, limit)
		if !errors.Is(err, message.ErrTooLarge) || limit == message.DefaultMaxDecompressed {
			return matches, err
		}
	}
}

// matchesCompressed decompresses a body to at most limit bytes, and reports whether the body meets the conditions.
func (s *step) matchesCompressed(ctx context.Context, r *message.Record, limit int) (bool, error) {
	need := 2 * limit // while the buffer grows, both the old and the new buffer exist
	if err := s.reserve(ctx, need); err != nil {
		return false, err
	}
	defer s.memory.Shrink(need)
	body, err := message.Decompress(r.Body, r.SysFlag, limit)
	if err != nil {
		return false, err
	}
	s.work += len(body)
	return s.matchesBody(ctx, r, body, need-cap(body))
}

// matchesBody reports whether the decompressed body of a record meets the conditions. The caller has reserved spare
// bytes that it does not use.
func (s *step) matchesBody(ctx context.Context, r *message.Record, body []byte, spare int) (bool, error) {
	if len(body) > readBytes { // the few workers limit the sum of smaller copies
		if need := s.matcher.ScratchBytes(body) - max(spare, 0); need > 0 {
			if err := s.reserve(ctx, need); err != nil {
				return false, err
			}
			defer s.memory.Shrink(need)
		}
	}
	if !isBatch(r) {
		return s.matcher.Body(body, &s.seen), nil
	}
	matches := false
	err := message.EachBatchItem(body, func(item message.BatchItem) error {
		matches = matches || (s.matcher.Properties(item.Properties) && s.matcher.Body(item.Body, &s.seen))
		return nil
	})
	return matches, err
}
