// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package newqueue

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// copyDefinitions gives this broker the settings in protocol.TopicReaders.Definitions. It replaces only those of
// auto-created groups. Such a group would get all messages in place of a lane, or share the messages of a broadcast.
func (s *Starter) copyDefinitions(list []*group.Config) error {
	var errs []error
	for _, theirs := range list {
		if theirs == nil || !s.mayRead(theirs.GroupName) {
			continue
		}
		name := theirs.GroupName
		switch ours := s.d.Groups.Get(name); {
		case ours == nil, isDefault(ours) && !isDefault(theirs):
			if err := s.d.Define(theirs); err != nil {
				errs = append(errs, fmt.Errorf("copy the settings of group %s: %w", name, err))
				continue
			}
			s.d.Logger.Info("consumer group copied from another broker group", "group", name)
		case ours.Delivery() != theirs.Delivery():
			s.d.Logger.Warn("a consumer group is of another kind at another broker group, so its consumers may get "+
				"the wrong messages: run 'goddard group update'",
				"group", name, "here", ours.Delivery(), "there", theirs.Delivery())
		}
	}
	return errors.Join(errs...)
}

// isDefault reports whether a group has the settings of an auto-created group.
func isDefault(c *group.Config) bool {
	auto := protocol.NewSubscriptionGroupConfig(c.GroupName)
	return bytes.Equal(javajson.Marshal(c, javajson.Bare), javajson.Marshal(auto, javajson.Bare))
}

// mayRead reports whether a group that a peer has named exists here, or can be created by its first member.
func (s *Starter) mayRead(name string) bool {
	if protocol.IsPredefinedGroup(name) {
		return false
	}
	return s.d.Groups.Exists(name) || (protocol.CheckGroup(name) == nil && !s.d.Deleted(name))
}
