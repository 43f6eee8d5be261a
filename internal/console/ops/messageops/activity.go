// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

// This file has the implementations of api.WithMessages.

import (
	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/console/api"
)

// RecordActivity implements api.WithMessages.
func (l *MessageList) RecordActivity(c *api.Call) {
	if l.Query.Topic != "" || l.Query.Key != "" {
		recordSearch(c, l.Query.Topic, l.Messages)
	}
}

// RecordActivity implements api.WithMessages.
func (r *ScanResult) RecordActivity(c *api.Call) {
	if r.Query.Topic != "" {
		recordSearch(c, r.Query.Topic, r.Messages)
	}
}

// recordSearch records a search, even if it has found nothing.
func recordSearch(c *api.Call, topic string, found []MessageRow) {
	if len(found) == 0 {
		c.Did(activity.Search, topic, 0)
	}
	for i := range found {
		c.Did(activity.Search, found[i].Topic, 1)
	}
}

// RecordActivity implements api.WithMessages.
func (p *MessagePage) RecordActivity(c *api.Call) { c.Did(activity.Read, p.Topic, 1) }

// RecordActivity implements api.WithMessages.
func (p *transactionPage) RecordActivity(c *api.Call) { c.Did(activity.Read, p.Message.Origin, 1) }
