// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package display

import (
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/console/web"
)

// Chinese returns the Chinese texts by their English ones. web/zh.txt has pairs of lines.
var Chinese = sync.OnceValue(func() map[string]string {
	data, _ := web.Files.ReadFile("zh.txt")
	texts := map[string]string{}
	for pair := range strings.SplitSeq(string(data), "\n\n") {
		if english, translated, found := strings.Cut(strings.TrimSpace(pair), "\n"); found {
			texts[english] = translated
		}
	}
	return texts
})

// Originals returns the English texts whose Chinese translations contain a text.
func Originals(part string) (texts []string) {
	for english, translated := range Chinese() {
		if strings.Contains(translated, part) {
			texts = append(texts, english)
		}
	}
	return texts
}
