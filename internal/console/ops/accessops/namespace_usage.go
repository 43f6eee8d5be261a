// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

import (
	"context"
	"errors"
	"math"
	"net/http"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// usageAgeMs is how old the usage on a page may be. Open pages ask again and again.
	usageAgeMs = 1000
	// horizon is the longest time that a forecast names.
	horizon = 5 * 365 * 24 * time.Hour
	day     = float64(24 * time.Hour / time.Second)
)

// trend is the growth of stored bytes.
type trend struct {
	BytesPerDay  int64    `json:"bytesPerDay" doc:"growth of the stored bytes; negative if they shrink"`
	OverSeconds  float64  `json:"overSeconds" doc:"length of the history that shows this trend, at most 14 days"`
	LimitSeconds *float64 `json:"limitInSeconds,omitempty" doc:"time until the namespace reaches its limit at this trend; absent if that takes over five years"`
	DisksSeconds *float64 `json:"disksFullInSeconds,omitempty" doc:"time until the first disk is full at this trend, without compression; absent if that takes over five years, and for a confined user"`
}

// Growth returns BytesPerDay without its sign.
func (t *trend) Growth() int64 { return max(t.BytesPerDay, -t.BytesPerDay) }

// secondsFor returns the time in which the trend fills some room, or nil if that is beyond the horizon.
func (t *trend) secondsFor(room float64) *float64 {
	seconds := math.Round(max(room, 0) / float64(t.BytesPerDay) * day)
	if t.BytesPerDay <= 0 || seconds > horizon.Seconds() {
		return nil
	}
	return &seconds
}

// forecastDisks sets DisksSeconds. A confined user learns nothing about the disks.
func (t *trend) forecastDisks(c *api.Call) {
	if room, known := c.Snap.Room(); known && c.User.Namespace == "" {
		t.DisksSeconds = t.secondsFor(room)
	}
}

// trendOf returns the trend of a namespace, or nil if the history is too short.
func trendOf(c *api.Call, n accessadmin.MeasuredNamespace) *trend {
	perSecond, over := c.History.Trend(c.Snap.Cluster+"/"+watch.SeriesStored+n.Name, c.Shared.NamespaceDeletedAt(n.Name), time.Now())
	if over == 0 {
		return nil
	}
	t := &trend{BytesPerDay: int64(math.Round(perSecond * day)), OverSeconds: over.Seconds()}
	if n.Limits.StoredBytes > 0 && !n.Full() {
		t.LimitSeconds = t.secondsFor(float64(n.Limits.StoredBytes - n.Usage.StoredBytes))
	}
	t.forecastDisks(c)
	return t
}

// trendOfAll returns the sum of the trends of some namespaces, or nil if none has one.
func trendOfAll(c *api.Call, rows []namespaceRow) *trend {
	var sum trend
	for _, row := range rows {
		if row.Trend != nil {
			sum.BytesPerDay += row.Trend.BytesPerDay
			sum.OverSeconds = max(sum.OverSeconds, row.Trend.OverSeconds)
		}
	}
	if sum.OverSeconds == 0 {
		return nil
	}
	sum.forecastDisks(c)
	return &sum
}

// measured returns the namespaces with their usage, and warns if that is incomplete.
func measured(ctx context.Context, c *api.Call, only string, topics bool) ([]accessadmin.MeasuredNamespace, error) {
	h := protocol.UsageHeader{Namespace: only, Topics: topics, MaxAgeMs: usageAgeMs}
	all, partial, err := accessadmin.MeasuredNamespaces(ctx, c.Admin, c.Target, h)
	if partial {
		c.Warnings = append(c.Warnings, c.Say("The stored bytes are too low, because a broker is still measuring, or has an older version."))
	}
	return all, c.Partial(err)
}

func rowOf(c *api.Call, n accessadmin.MeasuredNamespace) namespaceRow {
	return namespaceRow{
		Name:   n.Name,
		Used:   namespaceAmounts(n.Used),
		Limits: namespaceAmounts(n.Limits),
		Above:  accessadmin.AboveLimits(n.NamespaceUsage),
		Full:   n.Full(),
		Usage:  n.Usage,
		Trend:  trendOf(c, n),
	}
}

type namespaceQuery struct {
	Name string `json:"name" doc:"name of the namespace"`
	api.ChartQuery
	api.Paging
}

type namespacePage struct {
	namespaceRow
	api.PageInfo
	Quota  *quota.Quota                `json:"quota,omitempty" doc:"quota of the namespace at each server; absent if it has none"`
	Range  string                      `json:"range" doc:"length of the period that the charts cover"`
	Charts []display.Chart             `json:"charts" doc:"charts of the stored bytes, and of the messages and bytes per second"`
	Topics []accessadmin.MeasuredTopic `json:"topics" doc:"topics on this page, including those of retries and dead letters, the largest first"`
}

// ShowNamespace returns the usage of a namespace and of its topics, with its history.
func ShowNamespace(ctx context.Context, c *api.Call, in *namespaceQuery) (*namespacePage, error) {
	if own := c.User.Namespace; own != "" && own != in.Name {
		return nil, apierror.Refused(http.StatusForbidden, "user %s is confined to the namespace %s", c.User.Name, own)
	}
	if namespace.Check(in.Name) != nil {
		return nil, apierror.Invalid("a namespace has 1 to 64 letters, digits or characters of _ - |, and is no system name")
	}
	span, err := in.Span()
	if err != nil {
		return nil, err
	}
	all, err := measured(ctx, c, in.Name, true)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, apierror.Missing("There are no namespaces.")
	}
	p := &namespacePage{namespaceRow: rowOf(c, all[0]), Range: span.Name}
	p.Topics, p.PageInfo = api.PageOf(append([]accessadmin.MeasuredTopic{}, all[0].Topics...), in.Page)
	p.Charts = []display.Chart{
		c.NewChart("Stored bytes", display.Bytes, span, "", watch.SeriesStored+in.Name),
		c.NewChart("Messages", display.PerSecond, span, "In", watch.SeriesNamespaceIn+in.Name, "Out", watch.SeriesNamespaceOut+in.Name),
		c.NewChart("Bytes", display.BytesPerSecond, span, "In", watch.SeriesBytesIn+in.Name, "Out", watch.SeriesBytesOut+in.Name),
	}
	listing, err := accessadmin.Quotas(ctx, c.Admin, c.Target)
	for _, q := range listing.Quotas {
		if q.Subject == (quota.Subject{Kind: quota.Namespace, Name: in.Name}) {
			p.Quota = &q
		}
	}
	if err != nil && !errors.Is(err, accessadmin.ErrNoQuotas) { // The rest of the page is still of use.
		c.Warnings = append(c.Warnings, err.Error())
	}
	return p, nil
}
