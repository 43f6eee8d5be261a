// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"fmt"
	"strings"
)

// maxErrorBytes limits the text of an error that a server sends. Errors quote fields of requests, which can have megabytes.
const maxErrorBytes = 4 << 10

// ShortenError leaves out the middle of an error text that is above the limit. The beginning usually names the cause, and the end the remedy.
func ShortenError(text string) string {
	if len(text) <= maxErrorBytes {
		return text
	}
	const kept = maxErrorBytes / 8 // at each end
	return strings.ToValidUTF8(fmt.Sprintf("%s[%d bytes left out]%s", text[:kept], len(text)-2*kept, text[len(text)-kept:]), "")
}

// withShortError returns a response whose remark is shortened if it is that of an error. It does not change resp.
func withShortError(resp *Command) *Command {
	if resp.Code == 0 || len(resp.Remark) <= maxErrorBytes {
		return resp
	}
	short := *resp
	short.Remark = ShortenError(resp.Remark)
	return &short
}
