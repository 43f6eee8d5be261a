// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Kinds of subscription expression (RocketMQ: ExpressionType).
const (
	ExpressionTag   = "TAG"
	ExpressionSQL92 = "SQL92"
)

// SubscribeAll is the expression that matches every message.
const SubscribeAll = "*"

// SubscriptionData is the subscription of a group to a topic.
type SubscriptionData struct {
	ClassFilterMode bool     `json:"classFilterMode"`
	CodeSet         []int32  `json:"codeSet"` // hashes of the tags
	ExpressionType  string   `json:"expressionType,omitempty"`
	SubString       string   `json:"subString,omitempty"`
	SubVersion      int64    `json:"subVersion"` // increases with each change; usually a time in ms, in ns from Go clients
	TagsSet         []string `json:"tagsSet"`
	Topic           string   `json:"topic,omitempty"`
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (s *SubscriptionData) JSONDefaults() {
	*s = SubscriptionData{CodeSet: []int32{}, ExpressionType: ExpressionTag, TagsSet: []string{}}
}

// IsTagExpression reports whether the expression type is TAG, which is the default.
func IsTagExpression(expressionType string) bool {
	return expressionType == "" || expressionType == ExpressionTag
}

// ParseTagExpression returns the subscription to a topic with tags such as "TagA || TagB". "" and "*" match all messages
// (RocketMQ: FilterAPI.buildSubscriptionData). It fails only if the expression consists of bars. The caller sets
// SubVersion.
func ParseTagExpression(topic, expression string) (*SubscriptionData, error) {
	s := &SubscriptionData{CodeSet: []int32{}, ExpressionType: ExpressionTag, SubString: expression, TagsSet: []string{}, Topic: topic}
	if expression == "" || expression == SubscribeAll {
		s.SubString = SubscribeAll
		return s, nil
	}
	if strings.Trim(expression, "|") == "" && len(expression) >= 2 && len(expression)%2 == 0 {
		return nil, &Error{SubscriptionParseFailed, "subString split error"}
	}
	s.parseTags()
	return s, nil
}

// Complete sets the expression type, and the tags and their codes, if the sender left them out, as C++ clients do.
func (s *SubscriptionData) Complete() {
	if s.ExpressionType == "" {
		s.ExpressionType = ExpressionTag
	}
	if s.ExpressionType != ExpressionTag || s.ClassFilterMode {
		return
	}
	if s.SubString == "" {
		s.SubString = SubscribeAll
	}
	if s.SubString != SubscribeAll && len(s.CodeSet) == 0 {
		s.CodeSet, s.TagsSet = []int32{}, []string{}
		s.parseTags()
	}
	if len(s.CodeSet) > 16 { // package filter searches sorted lists faster
		slices.Sort(s.CodeSet)
	}
}

func (s *SubscriptionData) parseTags() {
	tags, codes := map[string]struct{}{}, map[int32]struct{}{}
	for tag := range strings.SplitSeq(s.SubString, "||") {
		tag = strings.TrimFunc(tag, func(r rune) bool { return r <= ' ' })
		if _, known := tags[tag]; known || tag == "" {
			continue
		}
		tags[tag] = struct{}{}
		s.TagsSet = append(s.TagsSet, tag)
		code := message.HashString([]byte(tag))
		if _, known := codes[code]; !known {
			codes[code] = struct{}{}
			s.CodeSet = append(s.CodeSet, code)
		}
	}
}

// MatchesCode reports whether a message with this tags code may match. Different tags can have the same code; the client
// compares the tags themselves (RocketMQ: ExpressionMessageFilter.isMatchedByConsumeQueue).
func (s *SubscriptionData) MatchesCode(tagsCode int64) bool {
	return s.SubString == SubscribeAll || int64(int32(tagsCode)) == tagsCode && slices.Contains(s.CodeSet, int32(tagsCode))
}

// Equal reports whether two subscriptions are equal, apart from their versions. Package cmp calls it in tests.
func (s *SubscriptionData) Equal(o *SubscriptionData) bool {
	return s.ClassFilterMode == o.ClassFilterMode && s.ExpressionType == o.ExpressionType && s.SubString == o.SubString &&
		s.Topic == o.Topic && sameSet(s.CodeSet, o.CodeSet) && sameSet(s.TagsSet, o.TagsSet)
}

// Clone returns a deep copy of s.
func (s *SubscriptionData) Clone() *SubscriptionData {
	d := *s
	d.CodeSet = slices.Clone(s.CodeSet)
	d.TagsSet = slices.Clone(s.TagsSet)
	return &d
}

func sameSet[T comparable](a, b []T) bool {
	if len(a) != len(b) || slices.Equal(a, b) {
		return len(a) == len(b)
	}
	in := make(map[T]struct{}, len(b))
	for _, x := range b {
		in[x] = struct{}{}
	}
	for _, x := range a {
		if _, ok := in[x]; !ok {
			return false
		}
	}
	return true
}
