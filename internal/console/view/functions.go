// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package view

import (
	"html/template"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/messagestory"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// functions returns the functions of the templates.
func functions(p *display.Printer) template.FuncMap {
	return template.FuncMap{
		"t": p.T, "when": p.When, "since": func(t time.Time) string { return p.Span(p.Now.Sub(t)) }, "ago": p.Ago, "millis": func(t time.Time) string { return t.Format(".000") }, "clock": p.Clock, "exact": display.Exact, "moments": p.Moments, "code": code, "seconds": func(s float64) string { return p.Span(time.Duration(s * float64(time.Second))) },
		"chart": p.Figure, "spark": p.Spark, "bar": display.Bar, "icon": display.Icon, "num": func(n any) string { return display.Digits(whole(n)) }, "short": func(n any) string { return display.Short(float64(whole(n))) },
		"rate": display.Rate, "bytes": func(n any) string { return textvalue.FormatBytes(whole(n)) },
		"asset": AssetPath, "label": func(value string) string { return p.T(Labels[value]) }, "path": display.PathTo, "link": display.WithQuery, "add": func(a, b int) int { return a + b }, "whole": whole, "jobs": func(j *resend.JobState) []resend.JobState { return []resend.JobState{*j} }, "part": func(n, of any) float64 { return float64(whole(n)) / float64(max(whole(of), 1)) },
		"describe": func(name string) string { return p.T(messageops.SystemProperties[name]) }, "numbers": func(n ...int64) []int64 { return n }, "risk": func(setting string) string { return risk(p, setting) }, "list": func(items ...string) []string { return items },
		"percent": func(f float64) string { return strconv.FormatFloat(100*f, 'f', 0, 64) + " %" }, "decimal": func(f float64) string { return strconv.FormatFloat(f, 'f', 1, 64) },
		"node": p.Node, "sentence": p.Sentence, "uncounted": resend.Uncounted,
		"join": func(items []string) string { return strings.Join(items, " ") }, "listed": func(items []string) string { return strings.Join(items, ", ") },
	}
}

// Labels are the texts of the values in selections.
var Labels = map[string]string{
	naming.KindNormal: "Topics of applications", naming.KindRetry: "Retry topics", naming.KindDead: "Dead-letter topics", naming.KindSystem: "Used by the system",
	"1h": "1h", "6h": "6h", "24h": "24h", "14d": "14d",
	messagestory.WaitsForTime: "delivered later", messagestory.WaitsForCommit: "pending transaction", messagestory.WasDelivered: "delivered", messagestory.WasCancelled: "cancelled", messagestory.WasRolledBack: "rolled back",
	messagestory.WasGivenUp: "given up", messagestory.IsUnknown: "delivery unknown",
	"all": "All groups", "behind": "With lag", "faulty": "With faults",
}

// BeyondLimit is the warning at those config.StorageLimits that spare no unread message.
const BeyondLimit = "Brokers soon delete the messages beyond the new limit, whether or not they were consumed. They cannot be restored."

// risk returns the warning about changes of a setting, "" if there is none.
func risk(p *display.Printer, setting string) string {
	switch {
	case setting == "diskSpaceWarningLevelRatio":
		return p.T("Brokers refuse all sends while their disk is fuller than this.")
	case setting == "diskSpaceCleanForciblyRatio":
		return p.T("Brokers soon delete the messages beyond the new limit. Only holdUnreadMessages keeps unread ones, until they expire.")
	case setting == "fileReservedBytes":
		return p.T("Brokers soon delete the messages beyond the new limit, and may delete unread ones too. They cannot be restored.")
	case slices.Contains(config.StorageLimits, setting):
		return p.T(BeyondLimit)
	}
	return ""
}

// code returns a text as HTML, in which the parts between backticks are code.
func code(text string) template.HTML {
	var b strings.Builder
	for i, part := range strings.Split(text, "`") {
		if part = template.HTMLEscapeString(part); i%2 == 1 {
			part = "<code>" + part + "</code>"
		}
		b.WriteString(part)
	}
	return template.HTML(b.String())
}

// whole returns an integer of any type.
func whole(n any) int64 { return reflect.ValueOf(n).Int() }
