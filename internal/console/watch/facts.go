// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// setChecks adds the result of groupadmin.CheckGroups to a snapshot.
func (s *Snapshot) setChecks(checks map[string]*protocol.GroupCheck, err error) {
	s.Checks = checks
	if errors.Is(err, groupadmin.ErrNoCheck) {
		return
	}
	s.Unattended = map[string]bool{}
	for _, u := range findings.Unattended(checks, protocol.UnattendedBacklog) {
		s.Unattended[u.Group] = true
	}
}

// Facts returns the snapshot for findings.Judge. For silent, see Absent.
func (s *Snapshot) Facts(silent func(addr string) bool) *findings.Facts {
	f := &findings.Facts{
		Cluster:   s.Cluster,
		NoBrokers: len(s.Known) == 0,
		Nodes:     s.Nodes,
		Replicas:  s.Replicas,
		State:     s.State,
		Outage:    s.Outage,
		Mirror:    s.Mirror,
		Conflicts: s.Conflicts,
		Backups:   s.Backups,
		Reports:   s.Reports,
		Checks:    s.Checks,
		Faults:    s.Faults,

		NameServers: s.NameServers,
	}
	s.AddMeasured(f, silent)
	if !s.Incomplete && f.Blind() {
		f.KeepsUp = s.GroupsThat(s.keepsUp)
	}
	return f
}

// keepsUp reports whether a group belongs to findings.Facts.KeepsUp.
func (s *Snapshot) keepsUp(name string) bool {
	g := s.Groups[name]
	return g.Lag == 0 || (g.Behind > 0 && g.Behind <= findings.KeepsUpWithin)
}

// AddMeasured adds the facts that only repeated measurements show. For silent, see Absent.
func (s *Snapshot) AddMeasured(f *findings.Facts, silent func(addr string) bool) {
	absent := s.Absent(silent)
	for _, b := range s.Known {
		if !b.Missing {
			continue
		}
		node := admin.Node{Cluster: b.Cluster, Name: b.Name, Addr: b.Address, ID: b.ID}
		f.Missing = append(f.Missing, findings.MissingBroker{Node: node, Seen: b.Seen, NoMaster: slices.Contains(absent, b.Name)})
		named := func(name string) bool { return name == b.Name && slices.Contains(absent, name) }
		f.Masterless = slices.DeleteFunc(f.Masterless, named)
		f.Absent = slices.DeleteFunc(f.Absent, named)
	}
	f.FailedAt = map[string]time.Time{}
	for addr, r := range s.Refused {
		f.FailedAt[addr] = r.Last
	}
	if s.Unattended == nil {
		f.Stopped = s.GroupsThat(s.Stopped)
		f.Idle = s.GroupsThat(s.Idle)
	}
}
