// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compression

import (
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// maxCoders limits the encoders of the process, and its decoders.
	maxCoders = 4
	// windowBytes is how far the encoder looks back for a repetition.
	windowBytes = 1 << 20
	// spareBytes follow the content in its buffer, so that the decoder can use its faster, wide copies.
	spareBytes = 64
)

func coders() int { return min(runtime.GOMAXPROCS(0), maxCoders) }

// encoder uses the fastest level, because higher ones save only about 3 % more of a log.
var encoder = sync.OnceValue(func() *zstd.Encoder {
	e, err := zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderConcurrency(coders()),
		zstd.WithWindowSize(windowBytes),
		zstd.WithLowerEncoderMem(true),
		zstd.WithSingleSegment(true),            // Otherwise a small frame would not state its size.
		zstd.WithAllLitEntropyCompression(true), // Text without repetitions, such as Base64, shrinks too.
	)
	if err != nil {
		panic(err) // The options are constant.
	}
	return e
})

// decoder uses its result as the window, and never writes beyond the capacity of that result.
var decoder = sync.OnceValue(func() *zstd.Decoder {
	d, err := zstd.NewReader(nil,
		zstd.WithDecoderConcurrency(coders()),
		zstd.WithDecoderLowmem(true),
		zstd.WithDecodeAllCapLimit(true),
	)
	if err != nil {
		panic(err) // The options are constant.
	}
	return d
})

// Append appends a frame with the content to dst. If that frame is not smaller than the content, it appends the content
// as it is, and compressed is false. The content must not overlap the capacity of dst.
func Append(dst, content []byte) (out []byte, compressed bool) {
	out = encoder().EncodeAll(content, dst)
	if len(out)-len(dst) < len(content) {
		return out, true
	}
	return append(out[:len(dst)], content...), false
}

// ErrTooLarge is wrapped by the error of Decompress for a content that exceeds the limit.
var ErrTooLarge = errors.New("the decompressed content is too large")

// Decompress returns the content of a frame that Append has written. limit is the size of the largest content, in bytes.
// The memory for the content is allocated only after its size was compared with the limit.
func Decompress(frame []byte, limit int) ([]byte, error) {
	var h zstd.Header
	if err := h.Decode(frame); err != nil {
		return nil, fmt.Errorf("decompress: %w", err)
	}
	if !h.HasFCS {
		return nil, errors.New("decompress: the frame does not state its size")
	}
	if h.FrameContentSize > uint64(max(limit, 0)) {
		return nil, fmt.Errorf("%w: it has %d bytes, and the limit is %d", ErrTooLarge, h.FrameContentSize, limit)
	}
	content, err := decoder().DecodeAll(frame, make([]byte, 0, h.FrameContentSize+spareBytes))
	if err != nil {
		return nil, fmt.Errorf("decompress: %w", err)
	}
	if uint64(len(content)) != h.FrameContentSize {
		return nil, errors.New("decompress: another frame follows the first")
	}
	return content, nil
}
