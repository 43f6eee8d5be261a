// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "slices"

// Stalls is the part of an Assessment with the consumer groups that could stop sends or deliveries after the change.
type Stalls struct {
	// Backlogs has the number of unread messages that a full disk would begin to keep, by group and topic. It leaves out
	// the groups that keep up.
	Backlogs map[string]map[string]int64 `json:"backlogs,omitempty"`
	// DifferentFilters has the topics whose queues would begin to wait for members with other filters, by group.
	DifferentFilters map[string][]string `json:"differentFilters,omitempty"`
}

// AddBacklog counts unread messages of a group in a topic.
func (s *Stalls) AddBacklog(group, topic string, messages int64) {
	if s.Backlogs == nil {
		s.Backlogs = map[string]map[string]int64{}
	}
	if s.Backlogs[group] == nil {
		s.Backlogs[group] = map[string]int64{}
	}
	s.Backlogs[group][topic] += messages
}

// AddDifferentFilters notes that the members of a group have different filters for a topic.
func (s *Stalls) AddDifferentFilters(group, topic string) {
	if s.DifferentFilters == nil {
		s.DifferentFilters = map[string][]string{}
	}
	if !slices.Contains(s.DifferentFilters[group], topic) {
		s.DifferentFilters[group] = append(s.DifferentFilters[group], topic)
	}
}

// add adds the stalls at another broker group.
func (s *Stalls) add(other *Stalls) {
	for group, topics := range other.Backlogs {
		for topic, messages := range topics {
			s.AddBacklog(group, topic, messages)
		}
	}
	for group, topics := range other.DifferentFilters {
		for _, topic := range topics {
			s.AddDifferentFilters(group, topic)
		}
	}
}
