// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

// The flags and the output for consumer lanes.

import (
	"cmp"
	"strings"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// laneSettings holds the flags that make a group a consumer lane.
type laneSettings struct {
	base, filter, fallback string
	percent                int
}

var laneFlags = []string{"lane-of", "lane-filter", "lane-percent", "lane-fallback"}

func (s *laneSettings) addTo(flags *pflag.FlagSet) {
	flags.StringVar(&s.base, "lane-of", "",
		"make the group a lane of this base `group`: the lane gets some of the messages instead of the base")
	flags.StringVar(&s.filter, "lane-filter", "",
		"SQL92 `expression` that selects the messages of the lane, such as \"env = 'canary'\"")
	flags.IntVar(&s.percent, "lane-percent", 0,
		"`share` of the messages that the lane gets, from 0 to 100, by sharding key or else by message id")
	flags.StringVar(&s.fallback, "lane-fallback", "1m",
		"`time` without a member after which the messages of the lane go to the base, or never")
}

// check returns an error if the given flags are invalid. It needs no connection to a cluster.
func (s *laneSettings) check(flags *pflag.FlagSet) error {
	hasFilter := flags.Changed("lane-filter")
	switch {
	case hasFilter && flags.Changed("lane-percent"):
		return command.Usagef("--lane-filter and --lane-percent exclude each other: use one of them")
	case hasFilter && strings.TrimSpace(s.filter) == "":
		return command.Usagef("--lane-filter is empty: want an SQL92 expression, such as \"env = 'canary'\"")
	case s.percent < 0 || s.percent > 100:
		return command.Usagef("--lane-percent=%d: want a number from 0 to 100", s.percent)
	case hasFilter:
		if err := checkLaneFilter(s.filter); err != nil {
			return command.Usagef("--lane-filter: %w", err)
		}
	}
	if flags.Changed("lane-fallback") {
		if _, err := protocol.ParseLaneFallback(s.fallback); err != nil {
			return command.Usagef("--lane-fallback=%.40q: want a time of at least 1s, such as 5m, or never", s.fallback)
		}
	}
	return nil
}

func checkLaneFilter(text string) error {
	if err := attr.Group[protocol.AttrLaneFilter].Check(text); err != nil {
		return err
	}
	expr, err := filter.Compile(text)
	if err != nil {
		return err
	}
	return protocol.CheckLaneConditions(expr.Cost())
}

// addChanges adds the given flags to the changes of attributes. before has the attributes of the group, if it exists.
func (s *laneSettings) addChanges(flags *pflag.FlagSet, changes, before map[string]string) {
	if flags.Changed("lane-filter") || flags.Changed("lane-percent") {
		groupadmin.SetLaneRule(changes, before, s.filter, s.percent)
	}
	if flags.Changed("lane-of") {
		changes["+"+protocol.AttrLaneOf] = s.base
	}
	if flags.Changed("lane-fallback") {
		changes["+"+protocol.AttrLaneFallback] = s.fallback
	}
}

// laneText returns the part of groupText for the lane that the settings or their changes define.
func laneText(cfg *protocol.SubscriptionGroupConfig) (text string) {
	value := func(key string) string { return cmp.Or(cfg.Attributes["+"+key], cfg.Attributes[key]) }
	if base := value(protocol.AttrLaneOf); base != "" {
		text += ", lane of " + base
	}
	if filter := value(protocol.AttrLaneFilter); filter != "" {
		text += ", takes " + filter
	}
	if percent := value(protocol.AttrLanePercent); percent != "" {
		text += ", takes " + percent + "%"
	}
	return text
}

// laneLine is the state of a lane at one master.
type laneLine struct {
	Lane     string   `json:"lane"`
	Base     string   `json:"base"`
	Broker   string   `json:"broker"`
	Takes    string   `json:"takes,omitempty"`
	Fallback string   `json:"fallback,omitempty"`
	State    string   `json:"state"`
	Share    *float64 `json:"share,omitempty"` // the percentage that the lane really takes
	Keeps    string   `json:"keeps,omitempty"` // the messages that the lane cannot hand back

	shareText string
}

func laneLines(checks map[string]*protocol.GroupCheck) (lines []laneLine) {
	for _, l := range groupadmin.LanesIn(checks) {
		lines = append(lines, laneLine{
			Lane:      l.Lane,
			Base:      l.Base,
			Broker:    l.Broker,
			Takes:     l.Takes,
			Fallback:  l.Fallback,
			State:     l.State,
			Share:     l.Share,
			Keeps:     l.Keeps,
			shareText: l.ShareText(),
		})
	}
	return lines
}

func laneTable(lines []laneLine) render.Table {
	t := render.Table{Head: []string{"LANE", "BASE", "BROKER", "TAKES", "FALLBACK", "STATE", "REAL SHARE"}}
	for _, l := range lines {
		t.Add(l.Lane, l.Base, l.Broker, cmp.Or(l.Takes, "-"), cmp.Or(l.Fallback, "-"), l.State,
			cmp.Or(l.shareText, "-"))
	}
	return t
}
