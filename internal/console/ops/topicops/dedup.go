// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicops

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DedupRow is the deduplication window of a topic at a broker.
type DedupRow struct {
	Broker     string `json:"broker" doc:"name of the broker"`
	By         string `json:"by" enum:"id|key" doc:"whether duplicates are recognized by message id or by key"`
	Window     int64  `json:"windowSeconds" doc:"configured length of the deduplication window, in seconds"`
	Effective  int64  `json:"effectiveSeconds" doc:"actual length of the window, in seconds; less than windowSeconds if the broker shortened the window for lack of memory"`
	IDs        int64  `json:"rememberedIds" doc:"number of ids or keys that the broker holds in memory for the window"`
	Duplicates int64  `json:"duplicates" doc:"number of messages that the broker has dropped as duplicates since it started"`
}

// Length returns the configured length of the window.
func (r DedupRow) Length() time.Duration { return time.Duration(r.Window) * time.Second }

// Left returns the length to which the window has shrunk.
func (r DedupRow) Left() time.Duration { return time.Duration(r.Effective) * time.Second }

// dedupRows returns the windows of a topic with these settings at its brokers.
func dedupRows(ctx context.Context, c *api.Call, topic string, configs map[string]*protocol.TopicConfig) ([]DedupRow, error) {
	if !slices.ContainsFunc(slices.Collect(maps.Values(configs)), func(t *protocol.TopicConfig) bool { return protocol.DedupOf(t.Attributes).On() }) {
		return nil, nil
	}
	windows, err := topicadmin.DedupStatus(ctx, c.Admin, c.Target, topic)
	var rows []DedupRow
	for _, broker := range slices.Sorted(maps.Keys(windows)) {
		w := windows[broker]
		rows = append(rows, DedupRow{broker, w.By, w.WindowMillis / 1000, w.EffectiveMillis / 1000, w.IDs, w.Duplicates})
	}
	return rows, c.Partial(err)
}

// Window returns the deduplication window of the topic. The lengths are 0 if it has none. The result is nil if the brokers differ.
func (p *TopicPage) Window() *DedupRow {
	if len(p.Dedup) == 0 {
		return &DedupRow{By: protocol.DedupByID}
	}
	first := &p.Dedup[0]
	if len(p.Dedup) != len(p.Settings) || slices.ContainsFunc(p.Dedup, func(r DedupRow) bool { return r.Window != first.Window || r.By != first.By }) {
		return nil
	}
	return first
}

// dedupChange is a change of the deduplication window of a topic.
type dedupChange struct {
	Seconds *int32 `json:"dedupSeconds" doc:"new length of the deduplication window, in seconds, at most 604800; 0 turns deduplication off; default: unchanged"`
	By      string `json:"dedupBy" enum:"id|key" doc:"whether duplicates are recognized by message id or by key; default: unchanged"`
}

// of returns the window that a topic with these attributes has after the change.
func (d dedupChange) of(attributes map[string]string) (protocol.Dedup, error) {
	window := protocol.DedupOf(attributes)
	if d.Seconds != nil {
		if window.Window = time.Duration(*d.Seconds) * time.Second; window.Window < 0 || window.Window > protocol.MaxDedupWindow {
			return window, apierror.Invalid("dedupSeconds=%d: want 1 to 604800, or 0 for no deduplication", *d.Seconds)
		}
	}
	if d.By != "" {
		window.ByKey = d.By == protocol.DedupByKey
	}
	switch {
	case window.On():
		return window, nil
	case d.By != "" && d.Seconds == nil:
		return window, apierror.Invalid("dedupBy needs a window: set dedupSeconds")
	}
	return protocol.Dedup{}, nil
}

// dedupAttributes returns the changes of attributes that give a topic a window.
func dedupAttributes(d protocol.Dedup) map[string]string {
	return map[string]string{"+" + protocol.AttrDedupWindow: protocol.DedupWindowText(d.Window), "+" + protocol.AttrDedupBy: d.By()}
}
