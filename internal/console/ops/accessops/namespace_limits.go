// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type namespaceList struct {
	Namespaces []namespaceRow `json:"namespaces" doc:"namespaces that have topics or limits, sorted by name"`
	Trend      *trend         `json:"trend,omitempty" doc:"sum of the trends of these namespaces; absent while the history is too short"`
}

type namespaceRow struct {
	Name   string           `json:"name" doc:"name of the namespace; * holds the default limits"`
	Used   namespaceAmounts `json:"used" doc:"what the namespace uses"`
	Limits namespaceAmounts `json:"limits" doc:"limits that apply, including the default ones; 0 means no limit"`
	Above  bool             `json:"aboveLimits" doc:"true if the namespace uses more than a limit allows"`
	Full   bool             `json:"full" doc:"true if the namespace has reached its limit of stored bytes, so that its sends are refused"`
	Usage  protocol.Usage   `json:"usage" doc:"stored bytes, and the traffic of the last minute"`
	Trend  *trend           `json:"trend,omitempty" doc:"growth of the stored bytes; absent while the history is too short"`
}

type namespaceAmounts struct {
	Queues         int64 `json:"queues" doc:"number of queues of the counted topics, on all broker groups"`
	RetentionHours int64 `json:"retentionHours" doc:"longest retention that a topic sets; 1073741824 means for ever"`
	StoredBytes    int64 `json:"storedBytes" doc:"bytes stored in the whole cluster, uncompressed and for one replica; an estimate"`
	Topics         int64 `json:"topics" doc:"number of topics, without those for retries, dead letters and traces"`
}

// Retention returns the retention as text, or "" if there is none.
func (a namespaceAmounts) Retention() string {
	switch a.RetentionHours {
	case 0:
		return ""
	case protocol.EndlessRetention:
		return "∞"
	}
	return textvalue.FormatHours(a.RetentionHours)
}

type namespacesQuery struct {
	Sort string `json:"sort" enum:"name|topics|queues|retention|stored|in|out" doc:"column by which the list is sorted; default: by name"`
	api.Ordering
}

func ListNamespaces(ctx context.Context, c *api.Call, in *namespacesQuery) (*namespaceList, error) {
	list := &namespaceList{Namespaces: []namespaceRow{}}
	all, err := measured(ctx, c, c.Namespace, false)
	if errors.Is(err, accessadmin.ErrNoNamespaceLimits) {
		c.Warnings = append(c.Warnings, c.Say("Java brokers have no limits of namespaces."))
		return list, nil
	}
	for _, n := range all {
		list.Namespaces = append(list.Namespaces, rowOf(c, n))
	}
	list.Trend = trendOfAll(c, list.Namespaces)
	api.Sort(c, list.Namespaces, in.Sort, in.Ordering,
		api.LowestFirst("name", func(n namespaceRow) string { return n.Name }),
		api.HighestFirst("topics", func(n namespaceRow) int64 { return n.Used.Topics }),
		api.HighestFirst("queues", func(n namespaceRow) int64 { return n.Used.Queues }),
		api.HighestFirst("retention", func(n namespaceRow) int64 { return n.Used.RetentionHours }),
		api.HighestFirst("stored", func(n namespaceRow) int64 { return n.Usage.StoredBytes }),
		api.HighestFirst("in", func(n namespaceRow) float64 { return n.Usage.BytesIn }),
		api.HighestFirst("out", func(n namespaceRow) float64 { return n.Usage.BytesOut }),
	)
	return list, err
}

type namespaceLimitsInput struct {
	Name           string `json:"name" need:"true" doc:"name of the namespace; * sets the default limits"`
	RetentionHours *int64 `json:"retentionHours" doc:"longest retention; 0 removes the limit; default: unchanged"`
	Topics         *int64 `json:"topics" doc:"maximum number of topics; 0 removes the limit; default: unchanged"`
	Queues         *int64 `json:"queues" doc:"maximum number of queues; 0 removes the limit; default: unchanged"`
	StoredBytes    *int64 `json:"storedBytes" doc:"stored bytes above which sends are refused; 0 removes the limit; default: unchanged"`
}

func LimitNamespace(ctx context.Context, c *api.Call, in *namespaceLimitsInput) (*api.Done, error) {
	if cmp.Or(in.RetentionHours, in.Topics, in.Queues, in.StoredBytes) == nil {
		return nil, apierror.Invalid("set at least one limit; 0 means no limit")
	}
	_, err := accessadmin.LimitNamespace(ctx, c.Admin, c.Target, protocol.LimitNamespaceHeader{
		Namespace:      in.Name,
		RetentionHours: in.RetentionHours,
		Topics:         in.Topics,
		Queues:         in.Queues,
		StoredBytes:    in.StoredBytes,
	})
	done := &api.Done{Message: c.Say("The limits of %s were set.", in.Name), Location: "/namespaces"}
	if err == nil && in.StoredBytes != nil {
		only := strings.TrimPrefix(in.Name, protocol.DefaultLimits)
		all, _, _ := accessadmin.MeasuredNamespaces(ctx, c.Admin, c.Target, protocol.UsageHeader{Namespace: only}) // The limits are set even so.
		if i := slices.IndexFunc(all, accessadmin.MeasuredNamespace.Full); i >= 0 {
			done.Message += " " + c.Say(
				"Sends to namespace %s are refused, because it has reached its limit of %s. Purge or delete a topic, or raise the limit.",
				all[i].Name, textvalue.FormatBytes(all[i].Limits.StoredBytes))
		}
	}
	return done, err
}
