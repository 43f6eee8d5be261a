// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

// Bodies in GBK, which Java programs on Chinese systems send by default. A message does not name its character set, so the console shows
// such a reading next to the bytes, and marks it.

import (
	"bytes"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
)

// FromGBK returns a body read as GB 18030, which includes GBK and GB 2312. It returns nil if the body is UTF-8, or is no text in GB 18030.
func FromGBK(body []byte) []byte {
	if utf8.Valid(body) {
		return nil
	}
	text, err := simplifiedchinese.GB18030.NewDecoder().Bytes(body)
	if err != nil || bytes.ContainsRune(text, utf8.RuneError) || !IsText(text) {
		return nil
	}
	return text
}

// PreviewGBK is like preview for a body in GBK.
func PreviewGBK(body []byte) string {
	const enough = 4 * previewBytes
	if len(body) <= enough {
		return preview(FromGBK(body))
	}
	for end := enough; end > enough-4; end-- { // a character has up to four bytes
		if text := FromGBK(body[:end]); text != nil {
			return preview(text)
		}
	}
	return ""
}
