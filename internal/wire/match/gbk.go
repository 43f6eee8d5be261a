// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package match

import (
	"bytes"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
)

// gbkText is a wanted text in GB 18030, which includes GBK. A message does not name its character set, so a body that
// does not match as UTF-8 may get a second comparison.
type gbkText struct {
	encoded []byte
	wide    int // is the number of characters outside of ASCII
}

func newGBKText(text string) gbkText {
	encoded, err := simplifiedchinese.GB18030.NewEncoder().Bytes([]byte(text))
	if err != nil || !utf8.ValidString(text) {
		return gbkText{}
	}
	g := gbkText{encoded: encoded}
	for _, r := range text {
		if r >= utf8.RuneSelf {
			g.wide++
		}
	}
	return g
}

// mayBeIn reports whether a body has the bytes of the text. Some words in GBK are also valid UTF-8, but the bytes of a
// single character occur in UTF-8 by chance.
func (g gbkText) mayBeIn(body []byte) bool {
	return g.wide > 0 && bytes.Contains(body, g.encoded) && (g.wide > 1 || !utf8.Valid(body))
}

// fromGBK converts a body to UTF-8. It returns nil if the body is not valid GB 18030.
func fromGBK(body []byte) []byte {
	text, err := simplifiedchinese.GB18030.NewDecoder().Bytes(body)
	if err != nil || bytes.Contains(text, []byte("\uFFFD")) {
		return nil
	}
	return text
}
