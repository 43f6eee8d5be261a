// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

// This file has what the limits of namespaces and quotas have in common. Both are numbers, of which 0 means no limit.

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

const maxAmounts = 10_000 // namespaces or quotas in a list

// unit reads and writes one kind of number.
type unit struct {
	parse  func(string) (int64, error)
	format func(int64) string
}

var (
	count = unit{func(text string) (int64, error) { return textvalue.Int(text, 64) }, func(n int64) string { return strconv.FormatInt(n, 10) }}
	size  = unit{textvalue.Bytes, exactSize}
	hours = unit{parseHours, textvalue.FormatHours}
)

func parseHours(text string) (int64, error) {
	if text == "0" {
		return 0, nil
	}
	return topicadmin.ParseRetention(text)
}

// exactSize returns a number of bytes with the largest unit that divides it.
func exactSize(n int64) string {
	for _, u := range []struct {
		name   string
		factor int64
	}{{"TiB", 1 << 40}, {"TB", 1e12}, {"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10}} {
		if n%u.factor == 0 && n > 0 {
			return strconv.FormatInt(n/u.factor, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

// amounts is an entry with limits.
type amounts[V any] struct {
	line   int
	name   string
	values V
	keys   []string // has the limits that the entry gives
}

// amountKeys lists the limits that such an entry can have.
type amountKeys[V any] []struct {
	key string
	unit
	at func(*V) *int64
}

// read reads an entry. It also returns the values of the keys in naming, which say to what the limits apply.
func (all amountKeys[V]) read(p *parser, n *yaml.Node, what string, naming ...string) (e amounts[V], named map[string]string) {
	e.line, named = n.Line, map[string]string{}
	known := slices.Clone(naming)
	for _, k := range all {
		known = append(known, k.key)
	}
	for key, value := range p.pairs(n, what) {
		i := slices.Index(known, key.Value)
		if i < 0 {
			p.unknown(key, known)
			continue
		}
		text, ok := p.text(key.Value, value)
		if i < len(naming) {
			named[key.Value] = text
			continue
		}
		k := all[i-len(naming)]
		limit, err := k.parse(text)
		if err == nil && limit < 0 {
			err = errors.New("want 0 for no limit, or more")
		}
		if err != nil && ok {
			p.faults.add(key.Line, "%s: %.100q: %v", k.key, text, err)
		}
		*k.at(&e.values) = limit
		e.keys = append(e.keys, k.key)
	}
	return e, named
}

// change returns the change from old to an entry. Its text is empty if they have the same limits.
func (all amountKeys[V]) change(kind string, old *V, e *amounts[V]) Change {
	var texts, dropped []string
	for _, k := range all {
		before, after := *k.at(old), *k.at(&e.values)
		switch {
		case before == after:
		case before == 0:
			texts = append(texts, k.key+" "+k.format(after))
		case after == 0:
			texts = append(texts, fmt.Sprintf("%s %s -> unset", k.key, k.format(before)))
		default:
			texts = append(texts, fmt.Sprintf("%s %s -> %s", k.key, k.format(before), k.format(after)))
		}
		if before != 0 && !slices.Contains(e.keys, k.key) {
			dropped = append(dropped, k.key+": "+k.format(before))
		}
	}
	return Change{Line: e.line, Kind: kind, Name: e.name, Text: strings.Join(texts, ", "), Objection: leftOut(dropped)}
}

// write returns an entry that begins with a key and a name, and has the limits that are set.
func (all amountKeys[V]) write(key, text string, values *V) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	add(n, key, name(text))
	for _, k := range all {
		if limit := *k.at(values); limit != 0 {
			add(n, k.key, value(k.format(limit)))
		}
	}
	return n
}

// checkUnique adds a fault for each entry with the name of an earlier one.
func checkUnique[V any](faults *Faults, noun string, list []amounts[V]) {
	lines := map[string]int{}
	for _, e := range list {
		if line, found := lines[e.name]; found {
			faults.add(e.line, "%s %s is also in line %d", noun, e.name, line)
		}
		lines[e.name] = e.line
	}
}
