// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broadcast

import (
	"fmt"
	"strings"
	"testing"
)

// script runs a roster without a broker. Each request takes a second.
type script struct {
	roster
	now       int64
	connected map[string]bool
	firsts    map[string]int64
}

func newScript() *script {
	return &script{
		group: "g", byClient: map[string]*member{},
		now:       1000,
		connected: map[string]bool{},
		firsts:    map[string]int64{},
	}
}

func (s *script) ask(client string) (*member, error) {
	s.now += 1000
	s.connected[client] = true
	if s.firsts[client] == 0 {
		s.firsts[client] = s.now
	}
	observe := func(m *member) { m.observe(s.connected[m.Client], s.now) }
	first := moment{s.firsts[client], s.firsts[client]}
	m, err := s.admit(applicant{client, first, func(*member) int { return 1 }}, s.now, observe)
	if err == nil {
		observe(m)
		m.askedAt = s.now
	}
	return m, err
}

func TestWhoContinuesAMember(t *testing.T) {
	t.Parallel()
	// A step is a request of a client, or with - the end of its connection. want is the client that first had the
	// member which the last request gets.
	for name, tt := range map[string]struct{ steps, want string }{
		"a host returns":                         {"a@1 -a@1 a@2", "a@1"},
		"another host":                           {"a@1 -a@1 b@1", "b@1"},
		"two on one host":                        {"a@1 a@2", "a@2"},
		"two on one host return":                 {"a@1 a@2 a@1 a@2 -a@1 -a@2 a@3 a@4", "a@1"},
		"the old connection ends late":           {"a@1 a@2 -a@1 a@2", "a@1"},
		"the old client went on, and then left":  {"a@1 a@2 a@1 -a@1 a@2", "a@2"},
		"a restart before the old one has ended": {"a@1 a@2 -a@2 a@3 -a@1 a@3", "a@1"},
		"a restart after both have ended":        {"a@1 a@2 -a@2 -a@1 a@3", "a@1"},
		"a client returns after an adoption":     {"a@1 -a@1 a@2 -a@2 a@1 a@1", "a@1 again"},
	} {
		s := newScript()
		firstOwner := map[string]string{}
		seen := map[string]bool{}
		got := ""
		for step := range strings.FieldsSeq(tt.steps) {
			if client, leaves := strings.CutPrefix(step, "-"); leaves {
				s.connected[client] = false
				continue
			}
			m, err := s.ask(step)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if firstOwner[m.name] == "" {
				firstOwner[m.name] = step
				if seen[step] {
					firstOwner[m.name] += " again"
				}
			}
			seen[step] = true
			got = firstOwner[m.name]
		}
		if got != tt.want {
			t.Errorf("%s: the last client has the member of %s, want %s", name, got, tt.want)
		}
	}
}

func TestLimitOfMembers(t *testing.T) {
	t.Parallel()
	s := newScript()
	for i := range MaxMembers {
		if _, err := s.ask(fmt.Sprint("host", i)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.ask("late"); err == nil || !strings.Contains(err.Error(), "has 1000 members") {
		t.Fatalf("one member too many: %v", err)
	}
	s.connected["host7"] = false
	if _, err := s.ask("late"); err != nil || len(s.leaving) != 1 || s.leaving[0].Client != "host7" {
		t.Errorf("after a departure: %v, and %d members leave", err, len(s.leaving))
	}
}
