// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func emptyCluster() *clusteradmin.Defined {
	running := map[string]string{"fileReservedTime": "72", "messageDelayLevel": "1s"}
	return &clusteradmin.Defined{Brokers: []string{"a", "b"}, Topics: map[string]map[string]*topicConfig{}, Groups: map[string]groupadmin.GroupConfigs{},
		TopicGroups: 3, Settings: map[string]string{}, Running: map[string]map[string]string{"a": running, "b": running}}
}

// apply makes the changes of a file in d, and returns them as text.
func apply(d *clusteradmin.Defined, text string) (string, error) {
	f, err := Parse([]byte(text))
	if err != nil {
		return "", err
	}
	p, err := f.Plan(d)
	if err != nil {
		return "", err
	}
	for _, t := range p.Topics {
		put(d.Topics, t.Config.TopicName, t.Brokers, t.Config)
	}
	for _, g := range p.Groups {
		put(d.Groups, g.Config.GroupName, g.Brokers, g.Config)
	}
	maps.Copy(d.Settings, p.Settings)
	var changes []string
	for _, c := range p.Changes {
		changes = append(changes, fmt.Sprintf("%d %s %v %s", c.Line, c.Name, c.Brokers, c.Text))
	}
	return strings.Join(changes, "; "), nil
}

func put[C any, M ~map[string]*C](all map[string]M, name string, brokers []string, c *C) {
	for _, b := range brokers {
		if all[name] == nil {
			all[name] = M{}
		}
		all[name][b] = c
	}
}

const everything = `settings:
  fileReservedTime: 720
  messageDelayLevel: 1s 5s
topics:
  - name: "007"
    readQueues: 8
    writeQueues: 4
    perm: r
    order: true
    filterType: MULTI_TAG
    sysFlag: 1
    attributes:
      message.type: FIFO
    brokers: [a]
  - name: "007"
    queues: 2
    brokers: [b]
  - name: "null"
    queues: 1
groups:
  - name: readers
    enable: false
    retryMax: 0
    retryPolicy: '{"exponentialRetryPolicy":{"initial":1000,"max":60000,"multiplier":3},"type":"EXPONENTIAL"}'
    timeoutMinutes: 5
`

func TestExportIsWhatWasApplied(t *testing.T) {
	t.Parallel()
	d := emptyCluster()
	if _, err := apply(d, everything); err != nil {
		t.Fatal(err)
	}
	text, _, err := Write(d, Access{}, "")
	if string(text) != everything || err != nil {
		t.Fatalf("got %v\n%s", err, text)
	}
	asJSON, err := ToJSON(text)
	for _, again := range []string{everything, string(asJSON)} {
		if changes, failed := apply(d, again); changes != "" || failed != nil || err != nil {
			t.Errorf("applied again: %s, %v, %v", changes, failed, err)
		}
	}
}

func TestPlan(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"topics: [{name: old, queues: 4}]":                                           "1 old [a] perm r -> rw, reserve.time 5 -> unset",
		"settings: {fileReservedTime: 72}":                                           "1 fileReservedTime [] stays 72, and no longer follows the default or the configuration files",
		"topics: [{name: old, queues: 4, brokers: [b]}]":                             "1 old [b] queues 4",
		"topics:\n- {name: new, queues: 1}\n- {name: new, queues: 2, brokers: [a]}":  "2 new [b] queues 1; 3 new [a] queues 2",
		"groups:\n- &x {name: g, retryMax: 2}\n- {<<: *x, name: h}":                  "2 g [a b] retryMax 2; 3 h [a b] retryMax 2",
		"groups: [{name: g}]\n---\nsettings: {fileReservedTime: 96}\ntopics:\n---\n": "3 fileReservedTime [] 72 -> 96; 1 g [a b] ",
	} {
		d := emptyCluster()
		old := protocol.NewTopicConfig("old")
		old.ReadQueueNums, old.WriteQueueNums, old.Perm, old.Attributes = 4, 4, protocol.PermRead, map[string]string{"reserve.time": "5"}
		put(d.Topics, "old", []string{"a"}, old)
		if got, err := apply(d, file); got != want || err != nil {
			t.Errorf("%q: got %q, %v, want %q", file, got, err, want)
		}
	}
}

func TestFaultsNameTheirLine(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"":                                    "the file is empty",
		"just text":                           "line 1: the file: want lines of the form KEY: VALUE",
		"topics:\n\t- name: a":                "line 2: not valid YAML: the line is indented with a tab",
		"topics:\n- name: a\n\tqueues: 1":     "line 3: not valid YAML: the line is indented with a tab",
		"topics: [\n":                         "line 1: not valid YAML here",
		"# a comment\n":                       "the file is empty",
		"\ntopic: []":                         `line 2: unknown key "topic": did you mean topics?`,
		"topics:\n  name: a":                  "line 2: topics: want a list",
		"topics:\n- queues: 1":                "line 2: the topic has no name",
		"topics:\n- name: a":                  "line 2: topic a: want queues",
		"topics:\n- name: a b\n  queues: 1":   `line 2: topic "a b"`,
		"topics:\n- name: a\n  queus: 1":      `line 3: unknown key "queus": did you mean queues?`,
		"topics:\n- name: a\n  queues: -1":    `line 3: queues: "-1": want a whole number from 0 to 65536`,
		"topics:\n- name: a\n  queues:":       "line 3: queues has no value",
		"groups:\n- name: a\n  name: b":       "line 3: a group: name occurs twice",
		"groups:\n- name: a\n  brokers: []":   "line 3: brokers is empty",
		"groups:\n- name: a\n  brokers: [c]":  "line 2: group a: the cluster has no broker c, only a, b",
		"groups:\n- name: a\n- name: a":       "line 3: group a is also in line 2",
		"groups:\n- name: a\n  enable: maybe": "line 3: enable",
		"settings:\n  fileReserveTime: 1":     "line 2: a has no setting fileReserveTime: did you mean fileReservedTime?",
		"groups:\n- &x {<<: *x}":              "line 2: a group: << includes itself",
	} {
		if _, err := apply(emptyCluster(), file); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", file, err, want)
		}
	}
}

func TestFaultsOfUsers(t *testing.T) {
	t.Parallel()
	const key = "secretKey: long-enough-secret"
	for users, want := range map[string]string{
		"{" + key + "}":                                  "the user has no name",
		"{name: a b, " + key + "}":                       "invalid user name",
		"{name: a, secretKey: }":                         "secretKey has no value",
		"{name: a, secretKeyFile: f, " + key + "}":       "want either secretKey or secretKeyFile",
		"{name: a, secretKey: tiny-secret}":              "want one line of 12 to 256 characters",
		"{name: a, secretKeyFile: absent}":               "secretKeyFile: open ",
		"{name: a, role: king, " + key + "}":             "unknown role",
		"{name: a, produce: [a.b], " + key + "}":         "produce: no topic can have the name",
		"{name: a, group: [g], " + key + "}":             "did you mean groups?",
		"{name: a, " + key + "}, {name: a, " + key + "}": "user a is also in line 1",
	} {
		_, err := Read(strings.NewReader("users: ["+users+"]"), t.TempDir()+"/file.yaml", Options{})
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "-secret") {
			t.Errorf("%s: got %s, want %s without the key", users, text, want)
		}
	}
}

// FuzzParse checks that no file causes a panic, and that the export of an accepted one changes nothing.
func FuzzParse(f *testing.F) {
	f.Add(everything)
	f.Add("users: [{name: a, secretKey: long-enough-secret, role: viewer, consume: [t*], groups: [g]}]")
	f.Add("groups:\n- &x {name: g, retryMax: 2, subscriptions: '[{\"topic\":\"t\"}]'}\n- {<<: *x, name: h}")
	f.Fuzz(func(t *testing.T, text string) {
		d := emptyCluster()
		if _, err := apply(d, text); err != nil {
			return
		}
		exported, _, err := Write(d, Access{}, "")
		if err != nil {
			t.Fatal(err)
		}
		if changes, err := apply(d, string(exported)); changes != "" || err != nil {
			t.Errorf("%s: %s, %v", exported, changes, err)
		}
	})
}

func TestSizesKeepTheirUnit(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"100GB", "100GiB", "2TB", "1500MB", "1000MiB", "1000KiB", "1023"} {
		if n, err := size.parse(text); err != nil || size.format(n) != text {
			t.Errorf("%s is written as %s: %v", text, size.format(n), err)
		}
	}
}
