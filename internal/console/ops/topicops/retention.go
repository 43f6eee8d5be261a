// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicops

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// setRetention adds the parameter "retention" to the changes of a topic's attributes. old has the attributes before the
// changes. setRetention reports whether the parameter is given and differs from the topic's attribute.
func setRetention(changes, old map[string]string, text string) (differs bool, err error) {
	if text == "" {
		return false, nil
	}
	hours, err := topicadmin.ParseRetention(text)
	if err != nil {
		return false, apierror.Invalid("retention: want whole hours from 1h, with a unit, such as 36h or 7d, or the word default")
	}
	return topicadmin.SetRetention(changes, old, hours), nil
}

// Retentions returns the settings whose retention the page shows: those of one broker if all brokers agree, and
// otherwise all.
func (p *TopicPage) Retentions() []topicSettings {
	differs := func(s topicSettings) bool {
		r, first := s.Retention, p.Settings[0].Retention
		return r.Source != first.Source || r.Time() != first.Time() || r.MaxBytes != first.MaxBytes ||
			s.UnreadHours != p.Settings[0].UnreadHours
	}
	if len(p.Settings) == 0 || slices.ContainsFunc(p.Settings, differs) {
		return p.Settings
	}
	return p.Settings[:1]
}

// OwnRetention returns the value of the field "retention" in the form with the settings, or "" if the brokers differ.
func (p *TopicPage) OwnRetention() string {
	switch all := p.Retentions(); {
	case len(all) != 1:
		return ""
	case all[0].Retention.Source == topicadmin.RetentionOfTopic:
		return all[0].Retention.Time()
	}
	return topicadmin.DefaultRetention
}

// UnreadTime returns UnreadHours with a unit, such as 14d. It returns "" if unread messages have no deadline of their own.
func (s topicSettings) UnreadTime() string {
	if s.UnreadHours == 0 || s.UnreadHours >= protocol.NoDeadline {
		return ""
	}
	return textvalue.FormatHours(s.UnreadHours)
}

// holdRow is a hold of the log at one broker.
type holdRow struct {
	Broker string `json:"broker" doc:"name of the broker"`
	protocol.LogHold
}

// Since returns the time at which the oldest held message was stored, or the zero time if that is not known.
func (h holdRow) Since() time.Time {
	if h.Oldest == 0 {
		return time.Time{}
	}
	return time.UnixMilli(h.Oldest)
}
