// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compression

import "fmt"

// DecompressInto fills dst with the content of a frame that Append has written, which must have exactly that size. It
// allocates nothing. It may overwrite the spare capacity of dst, and is faster if there are 64 such bytes.
func DecompressInto(dst, frame []byte) error {
	content, err := decoder().DecodeAll(frame, dst[:0])
	if err != nil {
		return fmt.Errorf("decompress: %w", err)
	}
	if len(content) != len(dst) {
		return fmt.Errorf("decompress: the content has %d bytes instead of %d", len(content), len(dst))
	}
	copy(dst, content) // This does nothing unless the decoder has moved the content.
	return nil
}
