// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/text/yamllimit"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// File is a file of definitions.
type File struct {
	// Namespace is "" unless this is a team's file. The entries have full names in both cases.
	Namespace string

	topics   []entry[topicConfig]
	groups   []entry[groupConfig]
	settings []setting
	users    []user
	limits   []amounts[protocol.NamespaceAmounts]
	quotas   []amounts[quota.Quota]
	// listsQuotas is true if the file has the key quotas, even with an empty list.
	listsQuotas bool
}

type entry[C any] struct {
	line    int
	name    string
	config  *C
	brokers []string // nil: the entry names none
	keys    []string // has those that the entry gives, without its attributes

	// groupCount is the number of broker groups that a topic asks for, or 0.
	groupCount int
}

type setting struct {
	line       int
	key, value string
}

// Limits of a file.
const (
	MaxBytes    = 16 << 20
	maxEntries  = 100_000 // of each list
	maxInner    = 1000    // brokers or attributes of an entry
	maxExpanded = 5 << 20 // values, with those that aliases repeat
	maxElements = 1 << 20 // keys and list elements, see yamllimit.CheckText
	maxIncluded = 10      // levels of <<
	maxFound    = 10_000  // faults after which the rest of a file is not read
	maxFaults   = 20      // in an error
)

// Fault is what is wrong in a line of a file.
type Fault struct {
	Line int // 0: unknown
	Text string
}

// Faults is the error about a file.
type Faults []Fault

// Error returns the first faults, one per line.
func (f Faults) Error() string { return f.In("") }

// In is like Error with the name of the file.
func (f Faults) In(name string) string {
	var lines []string
	for _, one := range f[:min(len(f), maxFaults)] {
		where := name
		if one.Line > 0 {
			where = strings.TrimPrefix(fmt.Sprintf("%s, line %d", name, one.Line), ", ")
		}
		lines = append(lines, strings.TrimPrefix(where+": "+one.Text, ": "))
	}
	if len(f) >= maxFound {
		lines = append(lines, "and thousands of further faults")
	} else if len(f) > maxFaults {
		lines = append(lines, fmt.Sprintf("and %d further faults", len(f)-maxFaults))
	}
	return strings.Join(lines, "\n")
}

func (f *Faults) add(line int, format string, args ...any) {
	*f = append(*f, Fault{line, config.Excerpt(fmt.Sprintf(format, args...))})
}

// orNil returns the faults sorted by line, or nil if there are none.
func (f Faults) orNil() error {
	if len(f) == 0 {
		return nil
	}
	slices.SortStableFunc(f, func(a, b Fault) int { return a.Line - b.Line })
	return f
}

// parser collects the faults of a file.
type parser struct {
	faults   Faults
	expanded int
	team     string // is File.Namespace
}

// section is a key at the top of a document, and its value.
type section struct{ key, value *yaml.Node }

// Parse reads YAML or JSON in UTF-8. The error is Faults.
func Parse(text []byte) (*File, error) { return parseIn(text, "") }

// parseIn is like Parse for a file that must describe one namespace, unless team is "".
func parseIn(text []byte, team string) (*File, error) {
	if len(text) > MaxBytes {
		return nil, Faults{{Text: fmt.Sprintf("the file has more than %d MiB: divide it", MaxBytes>>20)}}
	}
	if err := yamllimit.CheckText(text, maxElements); err != nil {
		return nil, Faults{{Text: err.Error()}}
	}
	p := parser{team: team}
	var sections []section
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, syntaxFault(err, text)
		}
		for key, value := range p.pairs(document.Content[0], "the file") {
			sections = append(sections, section{key, value})
		}
	}
	f := new(File)
	for _, s := range sections { // All names depend on the namespace, wherever it stands.
		if s.key.Value == "namespace" {
			p.ownNamespace(f, s)
		}
	}
	f.Namespace = p.team
	for _, s := range sections {
		p.section(f, s.key, s.value)
	}
	if len(p.faults) == 0 && len(sections) == 0 {
		p.faults.add(0, "the file is empty: want topics, groups or settings, as 'goddard cluster export' writes them")
	}
	checkRepeated(&p.faults, &topics, f.topics)
	checkRepeated(&p.faults, &groups, f.groups)
	checkUnique(&p.faults, "namespace", f.limits)
	checkUnique(&p.faults, "the quota of", f.quotas)
	if len(p.faults) == 0 {
		f.checkQuotaUsers(&p.faults)
	}
	return f, p.faults.orNil()
}

func syntaxFault(err error, file []byte) Faults {
	text, line := strings.TrimPrefix(err.Error(), "yaml: "), 0
	if n, _ := fmt.Sscanf(text, "line %d:", &line); n == 1 {
		_, text, _ = strings.Cut(text, ": ")
	}
	text = aliasPattern.ReplaceAllString(text, "unknown anchor: if a value begins with *, put it in quotes")
	number := 0
	for content := range bytes.Lines(file) {
		number++
		near := number >= line-1 && number <= line+1
		switch start := string(bytes.TrimLeft(content, " ")); {
		case near && number >= line && strings.HasPrefix(start, "\t"):
			return Faults{{number, "not valid YAML: the line is indented with a tab: use spaces"}}
		case near && strings.Contains(start, "\u00a0"):
			return Faults{{number, "not valid YAML: the line has a no-break space: use an ordinary one"}}
		case strings.HasPrefix(start, "```"), strings.HasPrefix(start, "//"):
			return Faults{{number, "not valid YAML: remove this line, or begin it with # to make it a comment"}}
		}
	}
	return Faults{{line, "not valid YAML here or just below: " + config.Excerpt(text)}}
}

func (p *parser) section(f *File, key, value *yaml.Node) {
	switch key.Value {
	case "namespace":
	case "topics":
		f.topics = append(f.topics, entries(p, &topics, value)...)
	case "groups":
		f.groups = append(f.groups, entries(p, &groups, value)...)
	case "users":
		p.users(f, value)
	case "namespaces":
		for _, element := range p.list(value, "namespaces", maxAmounts) {
			p.limits(f, element)
		}
	case "quotas":
		f.listsQuotas = true
		for _, element := range p.list(value, "quotas", maxAmounts) {
			p.quota(f, element)
		}
	case "settings":
		p.settings(f, value)
	default:
		p.unknown(key, []string{"topics", "groups", "settings", "users", "namespace", "namespaces", "quotas"})
	}
}

func (p *parser) settings(f *File, n *yaml.Node) {
	for key, value := range p.pairs(n, "settings") {
		text, ok := p.text(key.Value, value)
		switch {
		case !ok:
		case p.team != "":
			p.faults.add(key.Line, "setting %.100s applies to the whole cluster, and this is the file of namespace %s", key.Value, p.team)
		case strings.ContainsAny(text, "\r\n"):
			p.faults.add(key.Line, "setting %.100s: a value cannot have several lines", key.Value)
		case slices.ContainsFunc(f.settings, func(s setting) bool { return s.key == key.Value }):
			p.faults.add(key.Line, "setting %.100s occurs twice", key.Value)
		case len(f.settings) >= maxInner:
			p.faults.add(key.Line, "there are more than %d settings", maxInner)
		default:
			text = config.WithoutUnit(key.Value, strings.TrimSpace(text))
			f.settings = append(f.settings, setting{key.Line, key.Value, text})
		}
	}
}

// resolve returns the node for which an alias stands, and nil for null.
func (p *parser) resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	before := p.expanded
	if p.expanded += 1 + len(n.Content); p.expanded > maxExpanded && before <= maxExpanded {
		p.faults.add(n.Line, "with its aliases, the file has more than %d values", maxExpanded)
	}
	if n.Tag == "!!null" || p.expanded > maxExpanded || len(p.faults) >= maxFound {
		return nil
	}
	return n
}

// pairs returns the keys and values of a mapping. Those that << includes follow, unless the mapping has the key itself.
func (p *parser) pairs(n *yaml.Node, what string) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		p.yieldPairs(n, what, 0, map[string]bool{}, yield)
	}
}

// yieldPairs yields the pairs whose keys were not seen yet, and reports whether to continue. Of a list after <<, earlier mappings take precedence.
func (p *parser) yieldPairs(n *yaml.Node, what string, depth int, seen map[string]bool, yield func(key, value *yaml.Node) bool) bool {
	switch n = p.resolve(n); {
	case n == nil:
		return true
	case n.Kind != yaml.MappingNode:
		p.faults.add(n.Line, "%s: want lines of the form KEY: VALUE", what)
		return false
	case depth > maxIncluded:
		p.faults.add(n.Line, "%s: << includes itself, or has more than %d levels", what, maxIncluded)
		return false
	case len(n.Content) > 2*maxFound:
		p.faults.add(n.Line, "%s: %d keys are too many", what, len(n.Content)/2)
		return false
	}
	var included []*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		switch key, value := pair[0], pair[1]; {
		case key.Tag == "!!merge" && value.Kind == yaml.SequenceNode:
			included = append(included, p.list(value, "<<", maxInner)...)
		case key.Tag == "!!merge":
			included = slices.Insert(included, 0, value) // of several <<, the last takes precedence
		case key.Kind != yaml.ScalarNode:
			p.faults.add(key.Line, "%s: a key must be a plain text", what)
		case seen[key.Value] && depth == 0:
			p.faults.add(key.Line, "%s: %.100s occurs twice", what, key.Value)
		case !seen[key.Value]:
			if seen[key.Value] = true; !yield(key, value) {
				return false
			}
		}
	}
	for _, other := range included {
		if !p.yieldPairs(other, what, depth+1, seen, yield) {
			return false
		}
	}
	return true
}

// list returns the elements of a sequence.
func (p *parser) list(n *yaml.Node, what string, limit int) []*yaml.Node {
	switch n = p.resolve(n); {
	case n == nil:
	case n.Kind != yaml.SequenceNode:
		p.faults.add(n.Line, "%s: want a list, with - before each element", what)
	case len(n.Content) > limit:
		p.faults.add(n.Line, "%s: %d elements are too many, the limit is %d", what, len(n.Content), limit)
	default:
		return n.Content
	}
	return nil
}

// text returns a single value.
func (p *parser) text(key string, n *yaml.Node) (string, bool) {
	switch value := p.resolve(n); {
	case value == nil:
		p.faults.add(n.Line, "%.100s has no value", key)
	case value.Kind != yaml.ScalarNode:
		p.faults.add(n.Line, "%.100s: want a single value", key)
	default:
		return value.Value, true
	}
	return "", false
}

func (p *parser) unknown(key *yaml.Node, known []string) {
	hint, _ := hintFor(key.Value, known)
	p.faults.add(key.Line, "unknown key %.100q: %s", key.Value, hint)
}

// hintFor says what to write instead of an unknown key, and reports whether the key is close to a known one.
func hintFor(key string, known []string) (hint string, isClose bool) {
	for _, other := range known {
		if len(key) < 100 && config.Distance(strings.ToLower(key), strings.ToLower(other)) <= 2 {
			return "did you mean " + other + "?", true
		}
	}
	return "want " + strings.Join(known, ", "), false
}

func entries[C any](p *parser, k *kind[C], n *yaml.Node) (list []entry[C]) {
	for _, element := range p.list(n, k.noun+"s", maxEntries) {
		before := len(p.faults)
		e := readEntry(p, k, element)
		if err := k.checkName(e.name); e.name == "" && len(p.faults) == before {
			p.faults.add(e.line, "the %s has no name", k.noun)
		} else if e.name != "" && err != nil {
			p.faults.add(e.line, "%s %.100q: %s", k.noun, e.name, reasonOf(err))
		}
		if t, ok := any(e.config).(*topicConfig); ok && len(p.faults) == before {
			if err := checkQueues(t); err != nil {
				p.faults.add(e.line, "topic %s: %v", e.name, err)
			}
		}
		if len(p.faults) == before {
			list = append(list, e)
		}
	}
	return list
}

func reasonOf(err error) string {
	if known, ok := errors.AsType[*protocol.Error](err); ok {
		return known.Remark
	}
	return err.Error()
}

func checkQueues(c *topicConfig) error {
	if c.ReadQueueNums == unset || c.WriteQueueNums == unset {
		return errors.New("want queues, or both readQueues and writeQueues")
	}
	return nil
}

func readEntry[C any](p *parser, k *kind[C], n *yaml.Node) entry[C] {
	e := entry[C]{line: n.Line}
	var keys, values []*yaml.Node
	for key, value := range p.pairs(n, "a "+k.noun) {
		if key.Value == "name" {
			e.name, _ = p.text("name", value)
		} else {
			keys, values = append(keys, key), append(values, value)
		}
	}
	e.name = p.fullName(p.team, e.name, e.line)
	e.config = k.create(e.name)
	for i, key := range keys {
		e.keys = append(e.keys, key.Value)
		fields := slices.DeleteFunc(slices.Clone(k.fields), func(f field[C]) bool {
			return f.key != key.Value && (key.Value != "queues" || f.key != "readQueues" && f.key != "writeQueues")
		})
		switch {
		case key.Value == "brokers":
			e.brokers = p.brokers(key, values[i])
		case key.Value == groupCountKey && k.placed:
			e.groupCount = p.groupCount(values[i])
		case key.Value == "attributes":
			*k.attributes(e.config) = p.attributes(values[i])
			namespace.FullAttributes(p.team, *k.attributes(e.config))
		case len(fields) == 0:
			p.unknown(key, k.keys())
		case len(fields) > 1 && slices.ContainsFunc(keys, func(o *yaml.Node) bool { return o.Value == fields[0].key || o.Value == fields[1].key }):
			p.faults.add(key.Line, "want either queues, or readQueues and writeQueues")
		default:
			text, ok := p.text(key.Value, values[i])
			for _, f := range fields {
				if err := f.set(e.config, text); err != nil && ok {
					p.faults.add(key.Line, "%s: %.100q: %v", key.Value, text, err)
					break
				}
			}
		}
	}
	if e.brokers != nil && e.groupCount != 0 {
		p.faults.add(e.line, "want either brokers or %s", groupCountKey)
	}
	return e
}

// groupCountKey is the key with which a topic asks for a number of broker groups.
const groupCountKey = "brokerGroups"

func (p *parser) groupCount(n *yaml.Node) int {
	text, ok := p.text(groupCountKey, n)
	count, err := textvalue.Int(text, 32)
	if ok && (err != nil || count < 1) {
		p.faults.add(n.Line, "%s: %.100q: want a whole number from 1 to %d", groupCountKey, text, math.MaxInt32)
	}
	return int(count)
}

// keys returns the keys that an entry can have.
func (k *kind[C]) keys() []string {
	keys := []string{"name"}
	for _, f := range k.fields {
		if f.key == "readQueues" {
			keys = append(keys, "queues")
		}
		keys = append(keys, f.key)
	}
	keys = append(keys, "attributes", "brokers")
	if k.placed {
		keys = append(keys, groupCountKey)
	}
	return keys
}

func (p *parser) brokers(key, n *yaml.Node) (names []string) {
	before := len(p.faults)
	for _, element := range p.list(n, "brokers", maxInner) {
		if name, ok := p.text("a broker", element); ok {
			names = append(names, name)
		}
	}
	if len(names) == 0 && len(p.faults) == before {
		p.faults.add(key.Line, "brokers is empty: name some, or remove the line")
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (p *parser) attributes(n *yaml.Node) map[string]string {
	attributes := map[string]string{}
	for key, value := range p.pairs(n, "attributes") {
		text, ok := p.text(key.Value, value)
		switch {
		case !ok:
		case key.Value == "" || text == "" || strings.ContainsAny(key.Value[:1], "+-") || len(attributes) >= maxInner:
			p.faults.add(key.Line, "attribute %.100q: want at most %d names, each without a sign and with a value", key.Value, maxInner)
		default:
			attributes[key.Value] = attr.WithoutUnit(key.Value, text)
		}
	}
	return attributes
}

// checkRepeated adds a fault for each entry that concerns the same brokers as an earlier one with its name.
func checkRepeated[C any](faults *Faults, k *kind[C], list []entry[C]) {
	type place struct{ name, broker string }
	lines := map[place]int{}
	for _, e := range list {
		brokers := e.brokers
		if brokers == nil {
			brokers = []string{""}
		}
		for _, b := range brokers {
			if line, found := lines[place{e.name, b}]; found {
				faults.add(e.line, "%s %s is also in line %d: entries with the same name need different brokers", k.noun, e.name, line)
				break
			}
			lines[place{e.name, b}] = e.line
		}
	}
}
