// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMistakesInATeamsFile(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"```yaml\nnamespace: media\n```":                 "line 1: not valid YAML: remove this line",
		"// The team\n{\n\"namespace\": \"media\"}":      "line 1: not valid YAML: remove this line",
		"namespace:\n  name:\u00a0media\n  topics: 1":    "line 2: not valid YAML: the line has a no-break space",
		"namespace: shop":                                "this is the file of namespace media",
		"namespaces: [{name: shop, topics: 1}]":          "this is the file of namespace media",
		"namespaces: [{name: '*', topics: 1}]":           "this is the file of namespace media",
		"users: [{name: a, namespace: shop}]":            "this is the file of namespace media",
		"quotas: [{namespace: shop, messages: 1}]":       "this is the file of namespace media",
		"settings: {fileReservedTime: 1}":                "applies to the whole cluster",
		"quotas: [{topic: '*', messages: 1}]":            "applies to the whole cluster",
		"topics: [{name: shop%orders, queues: 1}]":       "is in the namespace shop",
		"users: [{name: a, consume: ['%DLQ%shop%g']}]":   "is in the namespace shop",
		"quotas: [{user: stranger, messages: 1}]":        "the file has no such user",
		"quotas: [{topic: a, group: b}]":                 "exactly one of the keys",
		"quotas: [{group: g, bytes: 1}]":                 "only a limit of messages",
		"quotas: [{topic: a}, {topic: media%a}]":         "the quota of topic media%a is also in line 1",
		"namespace: {name: media, retention: 7}":         "the unit is missing",
		"namespace: {name: media, storedBytes: 20G}":     "a size such as",
		"namespace: {name: media, topics: -1}":           "want 0 for no limit",
		"namespace: {name: media, topic: 1}":             "did you mean topics?",
		"namespace: {topics: 1}":                         "has no name",
		"users: [{name: a, secretKey: ''}]":              "secretKey has no value",
		"users: [{name: a, secretKeyFile: a, role: su}]": "unknown role",
	} {
		if _, err := parseIn([]byte(text), "media"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func confined(name, in string, role auth.Role, more ...auth.Entry) auth.User {
	return auth.User{Name: name, Entries: append(auth.ConfinedEntries(in, role), more...)}
}

func TestSurplus(t *testing.T) {
	t.Parallel()
	d := &clusteradmin.Defined{Topics: map[string]map[string]*topicConfig{}, Groups: map[string]groupadmin.GroupConfigs{}}
	for topic := range strings.FieldsSeq("old media%clips media%old media%used media2%old shop%old media%RMQ_SYS_TRACE_TOPIC media%c_REPLY_TOPIC") {
		d.Topics[topic] = nil
	}
	for group := range strings.FieldsSeq("old media%base media%cutters media%used shop%old media%TOOLS_CONSUMER %LMQ%media%g") {
		d.Groups[group] = nil
	}
	d.Groups["media%lane"] = groupadmin.GroupConfigs{"b": {Attributes: map[string]string{protocol.AttrLaneOf: "media%base"}}}
	access := Access{Users: []auth.User{
		confined("app", "media", auth.NoRole), confined("gone", "media", auth.Viewer), confined("lead", "media", auth.Admin),
		confined("seller", "shop", auth.Admin), {Name: "root", Role: auth.Admin},
	}}
	for _, subject := range []string{"namespace media", "namespace shop", "topic media%old", "topic *", "user gone", "user seller"} {
		kind, name, _ := strings.Cut(subject, " ")
		access.Quotas = append(access.Quotas, quota.Quota{Subject: quota.Subject{Kind: quota.Kind(kind), Name: name}})
	}
	const file = "topics: [{name: clips, queues: 1}]\ngroups: [{name: cutters}]\nusers: [{name: app, produce: [used, '*'], groups: [used]}]\n"
	const rest = "[media%old] [media%lane media%base] [gone] kept [topic media%used group media%used user lead] quotas "
	for text, want := range map[string]string{
		file: rest + "[]",
		file + "quotas: [{namespace: media, messages: 1}]": rest + "[topic media%old user gone]",
		"namespace: {name: media, topics: 5}":              "may be incomplete",
		"topics:\n":                                        "may be incomplete",
	} {
		f, err := parseIn([]byte(text), "media")
		if err != nil {
			t.Fatal(err)
		}
		s, err := f.Surplus(d, access, "lead")
		got := fmt.Sprint(err)
		if err == nil {
			var kept []string
			for _, k := range s.Kept {
				kept = append(kept, k.Kind+" "+k.Name)
			}
			got = fmt.Sprint(s.Topics, s.Groups, s.Users, " kept ", kept, " quotas ", s.Quotas)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestExportedAccessChangesNothing(t *testing.T) {
	t.Parallel()
	f, err := Parse([]byte(`users:
- {name: app, namespace: media, produce: [clips, 'raw*'], consume: ['%DLQ%cutters']}
- {name: 'no', namespace: media, role: viewer, produce: ['*'], groups: [cutters], disabled: true}
- {name: lead, namespace: media, role: admin}
- {name: seller, namespace: shop, role: operator}
- {name: root, role: admin}`))
	if err != nil {
		t.Fatal(err)
	}
	denial := auth.Entry{Resource: auth.Resource{Kind: auth.Topic, Name: "media%payroll"}, Actions: auth.Sub, Deny: true}
	access := Access{
		Users: []auth.User{confined("odd", "media", auth.Viewer, denial)},
		Namespaces: []protocol.NamespaceUsage{
			{Name: "*", Own: &limits{RetentionHours: 36}},
			{Name: "media", Own: &limits{Topics: 5, StoredBytes: 1<<30 + 1}, Limits: limits{Topics: 5, RetentionHours: 36}},
		},
		Quotas: []quota.Quota{
			{Subject: quota.Subject{Kind: quota.Namespace, Name: "media"}, Bytes: 10 << 20},
			{Subject: quota.Subject{Kind: quota.Topic, Name: "media%a%b"}},
			{Subject: quota.Subject{Kind: quota.User, Name: "*"}, Connections: 9},
			{Subject: quota.Subject{Kind: quota.User, Name: "app"}, Messages: 7},
		},
	}
	for _, u := range f.users {
		access.Users = append(access.Users, *u.wanted())
	}
	for team, want := range map[string]string{"": "2 4 4", "media": "1 3 3"} {
		text, skipped, err := Write(new(clusteradmin.Defined), access, team)
		if err != nil || fmt.Sprint(skipped) != "[odd]" {
			t.Fatalf("skipped %v: %v", skipped, err)
		}
		f, err := Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		_, sameLimits := f.PlanLimits(access.Namespaces, false)
		_, sameQuotas := f.PlanQuotas(access.Quotas)
		users, err := f.PlanUsers(access.Users)
		if got := fmt.Sprint(sameLimits, sameQuotas, users.Unchanged); got != want || f.Namespace != team || err != nil {
			t.Errorf("unchanged limits, quotas and users: got %s and %v, want %s, with\n%s", got, err, want, text)
		}
	}
}
