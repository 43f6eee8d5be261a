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
		"add":       func(a, b int) int { return a + b },
		"ago":       p.Ago,
		"asset":     AssetPath,
		"bar":       display.Bar,
		"bytes":     func(n any) string { return textvalue.FormatBytes(whole(n)) },
		"byteRate":  func(perSecond float64) string { return p.Amount(display.BytesPerSecond, perSecond) },
		"chart":     p.Figure,
		"clock":     p.Clock,
		"code":      code,
		"decimal":   func(f float64) string { return strconv.FormatFloat(f, 'f', 1, 64) },
		"describe":  func(name string) string { return p.T(messageops.SystemProperties[name]) },
		"exact":     display.Exact,
		"icon":      display.Icon,
		"jobs":      func(j *resend.JobState) []resend.JobState { return []resend.JobState{*j} },
		"join":      func(items []string) string { return strings.Join(items, " ") },
		"label":     func(value string) string { return p.T(Labels[value]) },
		"link":      display.WithQuery,
		"list":      func(items ...string) []string { return items },
		"listed":    func(items []string) string { return strings.Join(items, ", ") },
		"millis":    func(t time.Time) string { return t.Format(".000") },
		"moments":   p.Moments,
		"node":      p.Node,
		"num":       func(n any) string { return display.Digits(whole(n)) },
		"numbers":   func(n ...int64) []int64 { return n },
		"part":      func(n, of any) float64 { return float64(whole(n)) / float64(max(whole(of), 1)) },
		"path":      display.PathTo,
		"percent":   func(f float64) string { return strconv.FormatFloat(100*f, 'f', 0, 64) + " %" },
		"rate":      display.Rate,
		"risk":      func(setting string) string { return risk(p, setting) },
		"seconds":   func(s float64) string { return p.Span(time.Duration(s * float64(time.Second))) },
		"sentence":  p.Sentence,
		"short":     func(n any) string { return display.Short(float64(whole(n))) },
		"since":     func(t time.Time) string { return p.Span(p.Now.Sub(t)) },
		"spark":     p.Spark,
		"split":     strings.Split,
		"t":         p.T,
		"uncounted": resend.Uncounted,
		"when":      p.When,
		"whole":     whole,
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
