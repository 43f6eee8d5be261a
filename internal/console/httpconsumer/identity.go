// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package httpconsumer

// Which member of its group a program is. A program that names itself is a member of its own. The programs without a
// name share one member for each server, except in a group with deliver.to=all, which refuses them.

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxName is the length of the longest name of a program, in bytes.
const maxName = 255

func checkName(name string) error {
	if len(name) > maxName || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return errors.New("the name of a member must have at most 255 ASCII characters, and no blanks")
	}
	return nil
}

// memberKey returns the key of a member in Service.members.
func memberKey(group, name string) string {
	if name == "" {
		return group
	}
	return group + " " + name
}

// clientID returns the id with which the member is listed in its group.
func (m *member) clientID() string {
	if m.program.Name != "" {
		return m.program.Name
	}
	return "http@" + m.s.id + "@" + m.Group
}

// fields returns the header fields that name the member in a request.
func (m *member) fields() protocol.MemberFields {
	if m.program.Name == "" {
		return protocol.MemberFields{MemberID: m.clientID(), MemberShared: true}
	}
	return protocol.NewMemberFields(m.clientID(), m.since, time.Now())
}

// needsName returns the error for a program without a name in a group with deliver.to=all. Its address cannot stand in for
// the name, because several programs can have one, for example behind a proxy.
func needsName(group string) error {
	return admin.Invalid(`group %s has deliver.to=all, so each program needs its own name: set the field "member", `+
		"and keep the name after a restart", group)
}

// isPaused reports whether the group has paused the sender of a receive. If so, it stops the puller of a member that
// only paused programs use, so that its queues move to the other members.
func (m *member) isPaused(sources []source) bool {
	paused := slices.ContainsFunc(sources, func(s source) bool { return s.MemberPaused })
	m.mu.Lock()
	defer m.mu.Unlock()
	if !paused {
		m.servedAt = time.Now()
		return false
	}
	unused := time.Since(m.servedAt)
	p := m.puller.Load()
	if p != nil && unused > 2*roundTime && (p.unacknowledged() == 0 || unused > ackTime+roundTime) {
		m.s.stopPuller(m.puller.Swap(nil))
	}
	return true
}
