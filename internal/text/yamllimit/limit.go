// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package yamllimit

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// CheckText returns an error if a text may have more than limit keys, list elements and comments. It counts their punctuation, also in quotes,
// and does not parse. A text that passes has at most about twice as many nodes.
func CheckText(text []byte, limit int) error {
	count := 0
	for i, c := range text {
		switch c {
		case ',', ':', '[', '{', '?':
			count++
		case '-':
			if !visibleAt(text, i+1) {
				count++
			}
		case '#':
			if i == 0 || text[i-1] != '#' {
				count++
			}
		}
	}
	if count > limit {
		return fmt.Errorf("the file has about %d keys and list elements, the limit is %d: divide it", count, limit)
	}
	return nil
}

func visibleAt(text []byte, i int) bool { return i < len(text) && text[i] > ' ' && text[i] <= '~' }

const maxKeys = 1000 // of a mapping

// CheckKeys returns an error if a mapping below n has too many keys, or a key twice. Call it before n.Decode, which compares all pairs of
// keys and keeps an error for each equal pair. The error does not quote the text.
func CheckKeys(n *yaml.Node) error {
	if n.Kind == yaml.MappingNode {
		if len(n.Content) > 2*maxKeys {
			return fmt.Errorf("line %d: a mapping has more than %d keys", n.Line, maxKeys)
		}
		lines := map[string]int{}
		for i := 0; i < len(n.Content); i += 2 {
			key := n.Content[i]
			if first, twice := lines[key.Value]; twice {
				return fmt.Errorf("line %d: the key is already defined at line %d, and no key may occur twice", key.Line, first)
			}
			lines[key.Value] = key.Line
		}
	}
	for _, child := range n.Content {
		if err := CheckKeys(child); err != nil {
			return err
		}
	}
	return nil
}
