// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// retentionFlag is the value of --retention.
type retentionFlag struct {
	text  string // "" if the flag is not given
	hours int64  // see topicadmin.ParseRetention
}

func (r *retentionFlag) Type() string { return "retention" }

func (r *retentionFlag) String() string { return r.text }

func (r *retentionFlag) Set(text string) (err error) {
	r.text = text
	r.hours, err = topicadmin.ParseRetention(text)
	return err
}

// apply adds the flag to the changes of attributes. old has the attributes before the changes.
func (r *retentionFlag) apply(changes, old map[string]string) error {
	if r.text == "" {
		return nil
	}
	if changesRetention(changes) {
		return command.Usagef("--retention sets the attribute %s: give only one of the two", attr.ReserveTime)
	}
	topicadmin.SetRetention(changes, old, r.hours)
	return nil
}

func changesRetention(changes map[string]string) bool {
	_, sets := changes["+"+attr.ReserveTime]
	_, removes := changes["-"+attr.ReserveTime]
	return sets || removes
}

// retentionChangeText describes the retention time after the changes of attributes in cfg, if they concern it.
func retentionChangeText(cfg *protocol.TopicConfig) string {
	if !changesRetention(cfg.Attributes) {
		return ""
	}
	if r := topicadmin.RetentionOf(topicadmin.WithChanges(cfg, nil).Attributes, ""); r.Hours != nil {
		return ", retention " + r.Time()
	}
	return ", default retention"
}

// retentionLines describes the retention of a topic in one line, or in a line for each broker if the brokers differ.
func retentionLines(brokers []topicAtBroker) string {
	var texts []string
	var each strings.Builder
	for _, b := range brokers {
		text := b.retentionText()
		texts = append(texts, text)
		render.Fprintf(&each, "Retention at %s: %s\n", b.Broker, text)
	}
	if len(slices.Compact(texts)) == 1 {
		return "Retention: " + texts[0] + "\n"
	}
	return each.String()
}

// neverExpires reports whether the topic's own retention time stands for "for ever".
func (b *topicAtBroker) neverExpires() bool {
	return b.Retention.Source == topicadmin.RetentionOfTopic && *b.Retention.Hours >= protocol.NoDeadline
}

func (b *topicAtBroker) retentionText() (text string) {
	r := b.Retention
	switch {
	case r.Source == "":
		return "unknown"
	case r.Source == topicadmin.RetentionOfTier:
		return "for ever, because the topic is tiered and has no reserve.time"
	case b.neverExpires():
		text = "for ever, from the topic's reserve.time"
	case r.Source == topicadmin.RetentionOfTopic && attr.IsAssumed(b.Attributes):
		text = r.Time() + ", which is Kafka's default"
	case r.Source == topicadmin.RetentionOfTopic:
		text = r.Time() + ", from the topic's reserve.time"
	case r.Hours != nil:
		text = r.Time() + ", from the broker's fileReservedTime"
	default:
		text = "the broker's fileReservedTime, which could not be read (that needs Get on the cluster)"
	}
	if b.UnreadHours >= protocol.NoDeadline {
		text += "; unread messages stay while the disk has room"
	} else if b.UnreadHours > 0 {
		text += "; up to " + textvalue.FormatHours(b.UnreadHours) + " for unread messages"
	}
	if r.MaxBytes > 0 {
		text += "; shorter if the broker stores more than " + textvalue.FormatBytes(r.MaxBytes)
	}
	if protocol.IsCompacted(b.Attributes) {
		text += "; compaction keeps the last message of each key beyond that time"
	}
	return text
}
