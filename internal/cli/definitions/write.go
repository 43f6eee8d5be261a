// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
)

// Write returns the file for a cluster. It leaves out defaults, and the brokers of what all of them have in the same way.
// A topic keeps its brokers if a new topic would not get them all.
//
// If team is not "", the result is the file of that namespace. skipped has the confined users whose rights no file can express.
func Write(d *clusteradmin.Defined, access Access, team string) (text []byte, skipped []string, err error) {
	root := &yaml.Node{Kind: yaml.MappingNode}
	writeLimits(root, access.Namespaces, team)
	if team == "" {
		add(root, "settings", mapping(d.Settings))
	}
	add(root, "topics", writeEntries(&topics, d.Topics, d.Brokers, len(d.Brokers) > d.TopicGroups, team))
	add(root, "groups", writeEntries(&groups, d.Groups, d.Brokers, false, team))
	written, skipped := writeUsers(root, access.Users, team)
	writeQuotas(root, access.Quotas, team, written)
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err = errors.Join(encoder.Encode(root), encoder.Close())
	return out.Bytes(), skipped, err
}

// name returns a text that other programs must not take for a number or a truth value.
func name(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if typedInYAML11.MatchString(text) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

// typedInYAML11 matches what is no string in YAML 1.1, which Ansible, Helm and Java read. The library quotes by the rules of YAML 1.2.
var typedInYAML11 = regexp.MustCompile(`^(?i:y|n|yes|no|on|off|=|<<|[-+]?(\d[\d_:]*(\.[\d_]*)?|0[xb][\da-f_]+)|\d{4}-\d\d-\d\d)$`)

// value returns a text that may look like a number or a truth value.
func value(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: text}
	if number, err := strconv.Atoi(text); text != "true" && text != "false" && (err != nil || strconv.Itoa(number) != text) {
		return name(text)
	}
	return n
}

func add(mapping *yaml.Node, key string, n *yaml.Node) {
	mapping.Content = append(mapping.Content, name(key), n)
}

func names(texts []string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, text := range texts {
		n.Content = append(n.Content, name(text))
	}
	return n
}

func mapping(values map[string]string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		add(n, key, value(values[key]))
	}
	return n
}

// variant is settings, with the brokers that have them.
type variant[C any] struct {
	config  *C
	brokers []string
}

// variants groups brokers by their settings.
func variants[C any](k *kind[C], byBroker map[string]*C, brokers []string) (list []variant[C]) {
	for _, b := range brokers {
		c := byBroker[b]
		i := slices.IndexFunc(list, func(v variant[C]) bool {
			return v.config == c || v.config != nil && c != nil && k.describe(v.config, c, false) == ""
		})
		if i < 0 {
			i, list = len(list), append(list, variant[C]{config: c})
		}
		list[i].brokers = append(list[i].brokers, b)
	}
	return list
}

func writeEntries[C any, M ~map[string]*C](k *kind[C], all map[string]M, brokers []string, alwaysName bool, team string) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if !namespace.Contains(team, key) {
			continue
		}
		for _, v := range variants(k, all[key], brokers) {
			if v.config == nil {
				continue
			}
			defaults := k.create(key)
			if g, ok := any(v.config).(*groupConfig); ok && g.LiteParent() != "" {
				// Always write the key orderly, because its default depends on the cluster: see orderlyByDefault.
				any(defaults).(*groupConfig).ConsumeMessageOrderly = !g.ConsumeMessageOrderly
			}
			n := &yaml.Node{Kind: yaml.MappingNode}
			add(n, "name", name(shortName(team, key)))
			for _, d := range k.differences(defaults, v.config) {
				if d.value != "" {
					add(n, d.key, value(d.value))
				}
			}
			if attributes := *k.attributes(v.config); len(attributes) > 0 {
				add(n, "attributes", mapping(attributes))
			}
			if alwaysName || len(v.brokers) < len(brokers) {
				add(n, "brokers", names(v.brokers))
			}
			list.Content = append(list.Content, n)
		}
	}
	return list
}

// ToJSON converts the result of Write to JSON, which Parse reads, too.
func ToJSON(text []byte) ([]byte, error) {
	var v map[string]any
	if err := yaml.Unmarshal(text, &v); err != nil {
		return nil, err
	}
	b, err := json.Marshal(v)
	return append(b, '\n'), err
}
