// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/routing/topicplace"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Plan is what has to change so that a cluster has the entries of a file.
type Plan struct {
	protocol.Definitions
	Changes   []Change
	Unchanged int // entries and settings
}

// Change is a part of a Plan.
type Change struct {
	Line    int      `json:"line,omitempty"` // 0 for a removal
	Kind    string   `json:"kind"`           // topic, group, setting, namespace, quota or user
	Name    string   `json:"name"`
	New     bool     `json:"new"`
	Removed bool     `json:"removed,omitempty"`
	Brokers []string `json:"brokers,omitempty"` // none for a setting
	Text    string   `json:"change,omitempty"`
	// Objection says why the change needs consent, or is empty. It follows Kind and Name in a sentence.
	Objection string `json:"objection,omitempty"`
}

// Plan compares the file with a cluster. The error is Faults.
func (f *File) Plan(d *clusteradmin.Defined) (*Plan, error) {
	p := &Plan{Settings: map[string]string{}}
	var faults Faults
	for _, s := range f.settings {
		p.planSetting(&faults, d, s)
	}
	brokerGroups := brokerGroupsOf(d)
	planEntries(p, &faults, &topics, f.topics, d.Topics, d.Brokers, func(e *entry[topicConfig]) []string {
		there := slices.Sorted(maps.Keys(d.Topics[e.name]))
		if len(there) > 0 && e.groupCount == 0 {
			// Further queues would change the order of messages, and where duplicates are recognized.
			return there
		}
		count, err := topicadmin.GroupCount(e.config, e.groupCount, d.TopicGroups)
		if err != nil {
			faults.add(e.line, "%v", err)
			return nil
		}
		chosen := topicadmin.ChooseGroups(brokerGroups, e.config, count, there)
		added := without(chosen, func(name string) bool { return slices.Contains(there, name) })
		brokerGroups.AddLoad(added, int64(e.config.WriteQueueNums))
		return chosen
	}, func(e *entry[topicConfig], brokers []string) {
		p.Topics = append(p.Topics, protocol.TopicDefinition{Config: e.config, Brokers: brokers})
	})
	for _, e := range f.groups {
		if e.config.LiteParent() != "" && !slices.Contains(e.keys, "orderly") {
			e.config.ConsumeMessageOrderly = orderlyByDefault(d.Groups[e.name])
		}
	}
	planEntries(p, &faults, &groups, f.groups, d.Groups, d.Brokers, func(*entry[groupConfig]) []string { return d.Brokers },
		func(e *entry[groupConfig], brokers []string) {
			all := e.brokers == nil && len(brokers) == len(d.Brokers)
			p.Groups = append(p.Groups, protocol.GroupDefinition{Config: e.config, Brokers: brokers, All: all})
		})
	return p, faults.orNil()
}

// orderlyByDefault reports whether a lite group is orderly if its entry does not say. A new one is, because a push consumer
// would otherwise handle the messages of a lite topic concurrently. An existing one stays as it is.
func orderlyByDefault(existing map[string]*groupConfig) bool {
	for _, c := range existing {
		if !c.ConsumeMessageOrderly {
			return false
		}
	}
	return true
}

// brokerGroupsOf describes the broker groups of a cluster, for the choice among them.
func brokerGroupsOf(d *clusteradmin.Defined) topicplace.Groups {
	topics := map[string][]*protocol.TopicConfig{}
	for _, places := range d.Topics {
		for broker, c := range places {
			topics[broker] = append(topics[broker], c)
		}
	}
	var list topicplace.Groups
	for _, broker := range d.Brokers {
		list = append(list, topicadmin.DescribeGroup(broker, d.Racks[broker], d.Running[broker], topics[broker]))
	}
	return list
}

func (p *Plan) planSetting(faults *Faults, d *clusteradmin.Defined, s setting) {
	var old []string
	for _, b := range d.Brokers {
		value, known := d.Running[b][s.key]
		if !known {
			faults.add(s.line, "%s has no setting %.100s%s", b, s.key, similar(s.key, d.Running[b]))
			return
		}
		if !slices.Contains(old, value) {
			old = append(old, value)
		}
	}
	if value, set := d.Settings[s.key]; set && value == s.value {
		p.Unchanged++
		return
	}
	p.Settings[s.key] = s.value
	text := strings.Join(old, " or ") + " -> " + config.Shown(s.key, s.value)
	if slices.Equal(old, []string{s.value}) {
		text = "stays " + s.value + ", and no longer follows the default or the configuration files"
	}
	p.Changes = append(p.Changes, Change{Line: s.line, Kind: "setting", Name: s.key, Text: text})
}

// similar returns a question with the known key that is nearly the same as key, or "".
func similar[V any](key string, known map[string]V) string {
	for _, other := range slices.Sorted(maps.Keys(known)) {
		if len(key) < 100 && config.Distance(strings.ToLower(key), strings.ToLower(other)) <= 2 {
			return ": did you mean " + other + "?"
		}
	}
	return ""
}

// planEntries calls change for each entry that some of its brokers do not have. unnamed returns the brokers of an entry that names none.
func planEntries[C any, M ~map[string]*C](p *Plan, faults *Faults, k *kind[C], list []entry[C], existing map[string]M, all []string,
	unnamed func(*entry[C]) []string, change func(e *entry[C], brokers []string)) {
	named := map[string][]string{}
	for _, e := range list {
		named[e.name] = append(named[e.name], e.brokers...)
	}
	for i := range list {
		e := &list[i]
		brokers := e.brokers
		if brokers == nil {
			brokers = slices.DeleteFunc(slices.Clone(unnamed(e)), func(b string) bool { return slices.Contains(named[e.name], b) })
		}
		if i := slices.IndexFunc(brokers, func(b string) bool { return !slices.Contains(all, b) }); i >= 0 {
			faults.add(e.line, "%s %s: the cluster has no broker %.100s, only %s", k.noun, e.name, brokers[i], strings.Join(all, ", "))
			continue
		}
		before := len(p.Changes)
		for _, v := range variants(k, existing[e.name], brokers) {
			c := Change{Line: e.line, Kind: k.noun, Name: e.name, New: v.config == nil, Brokers: v.brokers}
			if c.New {
				v.config = k.create(e.name)
			}
			c.Objection = k.dropped(v.config, e)
			if c.Text = k.describe(v.config, e.config, c.New); c.New || c.Text != "" {
				p.Changes = append(p.Changes, c)
			}
		}
		if len(p.Changes) == before {
			p.Unchanged++
		} else {
			change(e, brokers)
		}
	}
}

// Line returns the first line with a change of a topic, group or setting, or 0.
func (p *Plan) Line(kind, name string) int {
	if i := slices.IndexFunc(p.Changes, func(c Change) bool { return c.Kind == kind && c.Name == name }); i >= 0 {
		return p.Changes[i].Line
	}
	return 0
}

// Refused returns the faults that brokers have found, with their lines.
func (p *Plan) Refused(e *clusteradmin.RefusedError) (faults Faults) {
	for _, f := range e.Faults {
		faults.add(p.Line(f.Kind, f.Name), "%s %s: %s%s", f.Kind, f.Name, f.Reason, similarAttribute(f.Reason))
	}
	return faults
}

// similarAttribute returns a question with the group attribute that is nearly the one that a broker does not know, or "".
func similarAttribute(reason string) string {
	key := protocol.UnsupportedKey(errors.New(reason))
	if _, known := attr.Group[key]; known || key == "" {
		return ""
	}
	return similar(key, attr.Group)
}
