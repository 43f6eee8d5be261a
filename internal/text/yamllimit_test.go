// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package text_test

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/text/yamllimit"
)

func nodes(n *yaml.Node) int {
	count := 1
	for _, child := range n.Content {
		count += nodes(child)
	}
	return count
}

// No text has far more nodes than CheckText counts.
func FuzzCheckText(f *testing.F) {
	for _, part := range []string{"1,", "a: ,", "? ,", "[],", "{a},", "- \n", "-\u0085", "a:\n", "- ", "?\n"} {
		text := strings.Repeat(part, 50)
		f.Add(text)
		f.Add("[" + text + "]")
		f.Add("{" + text + "}")
	}
	f.Fuzz(func(t *testing.T, text string) {
		var root yaml.Node
		if yaml.Unmarshal([]byte(text), &root) != nil {
			return
		}
		if n := nodes(&root); yamllimit.CheckText([]byte(text), n/3-2) == nil {
			t.Errorf("%d nodes pass a limit of %d", n, n/3-2)
		}
	})
}
