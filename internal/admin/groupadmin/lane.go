// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

// Consumer lanes. See docs/develop/canary.md.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// NewLane returns the settings with which a new lane of a group begins: the retries and the order of that base group.
// The caller adds the lane's filter or share to the attributes, which are changes ("+key").
func NewLane(
	ctx context.Context, a *admin.Conn, t admin.Target, lane, base string,
) (*protocol.SubscriptionGroupConfig, error) {
	configs, err := Group(ctx, a, t, base)
	if configs == nil {
		return nil, fmt.Errorf("the base of lane %s: %w", lane, err)
	}
	of := configs[slices.Min(slices.Collect(maps.Keys(configs)))]
	cfg := protocol.NewSubscriptionGroupConfig(lane)
	cfg.RetryMaxTimes = of.RetryMaxTimes
	cfg.GroupRetryPolicy = of.GroupRetryPolicy
	cfg.ConsumeMessageOrderly = of.ConsumeMessageOrderly
	cfg.Attributes = map[string]string{"+" + protocol.AttrLaneOf: base}
	if of.OrdersByKey() {
		cfg.Attributes["+"+protocol.AttrOrderBy] = protocol.OrderByKey
	}
	return cfg, nil
}

// SetLaneRule adds the changes of attributes that give a lane a filter, or a share if filter is "". before has the
// attributes of the lane, and is nil for a new lane.
func SetLaneRule(changes, before map[string]string, filter string, percent int) {
	set, removed, value := protocol.AttrLaneFilter, protocol.AttrLanePercent, filter
	if filter == "" {
		set, removed, value = removed, set, fmt.Sprint(percent)
	}
	changes["+"+set] = value
	if _, found := before[removed]; found {
		changes["-"+removed] = ""
	}
}

// Patterns for the text of a compiled filter, which has each comparison in parentheses.
var (
	quotedText    = regexp.MustCompile(`'[^']*'`)
	comparedNames = regexp.MustCompile(`\(([A-Za-z_$][\w$]*) (=|<>) ([A-Za-z_$][\w$]*)\)`)
)

// noteComparedProperties warns if the filter of a lane compares two properties. That is valid, but usually the quotes
// around a value were forgotten, or were removed by the shell.
func noteComparedProperties(a *admin.Conn, lane, source string) {
	expr, err := filter.Compile(source)
	if err != nil {
		return
	}
	isConstant := func(name string) bool {
		return slices.Contains([]string{"TRUE", "FALSE", "NULL"}, strings.ToUpper(name))
	}
	withoutTexts := quotedText.ReplaceAllString(expr.String(), "''")
	for _, match := range comparedNames.FindAllStringSubmatch(withoutTexts, -1) {
		left, operator, right := match[1], match[2], match[3]
		if !isConstant(left) && !isConstant(right) {
			a.Notice("the filter of lane %s compares the two properties %s and %s. If %s is a value, "+
				"put it in single quotes: \"%s %s '%s'\"", lane, left, right, right, left, operator, right)
		}
	}
}

// LaneOf returns the base group of a lane, or "" if no broker has the group as a lane.
func (configs GroupConfigs) LaneOf() (base string) {
	for _, c := range configs {
		base = cmp.Or(base, c.LaneOf())
	}
	return base
}

// sameLane reports whether an existing group is the lane that a new group would be, or neither is a lane. The
// attributes of created are changes.
func sameLane(existing, created *protocol.SubscriptionGroupConfig) bool {
	keys := []string{protocol.AttrLaneOf, protocol.AttrLaneFilter, protocol.AttrLanePercent, protocol.AttrLaneFallback}
	return !slices.ContainsFunc(keys, func(key string) bool {
		return existing.Attributes[key] != cmp.Or(created.Attributes["+"+key], created.Attributes[key])
	})
}

// LaneAtBroker is the state of a lane at one master.
type LaneAtBroker struct {
	protocol.LaneStatus
	Broker string
}

// LanesIn returns the lanes in the result of CheckGroups for one group, sorted by lane and broker.
func LanesIn(checks map[string]*protocol.GroupCheck) (lanes []LaneAtBroker) {
	for broker, check := range checks {
		for _, status := range check.Lanes {
			lanes = append(lanes, LaneAtBroker{status, broker})
		}
	}
	slices.SortFunc(lanes, func(a, b LaneAtBroker) int {
		return cmp.Or(cmp.Compare(a.Lane, b.Lane), cmp.Compare(a.Broker, b.Broker))
	})
	return lanes
}

// checkOrderlyBase returns an error unless the base of a new orderly lane has offsets at each master of its topics. A
// master without these offsets does not know the topics of the base, so its lane would not wait for earlier messages.
func checkOrderlyBase(ctx context.Context, a *admin.Conn, t admin.Target, base string) error {
	const refusal = "group %s is orderly, and has no offset %s, so a lane could overtake it: " +
		"let the group consume first, or set its offsets with 'goddard offset reset'"
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return err
	}
	brokersByTopic := map[string][]string{}
	for _, master := range masters {
		progress, err := ProgressAt(ctx, a, master, base, "")
		if err != nil {
			return fmt.Errorf("read the offsets of group %s at %s: %w", base, master.Name, err)
		}
		for queue := range progress.OffsetTable {
			if !strings.HasPrefix(queue.Topic, protocol.RetryPrefix) {
				brokersByTopic[queue.Topic] = append(brokersByTopic[queue.Topic], master.Name)
			}
		}
	}
	if len(brokersByTopic) == 0 {
		return admin.Invalid(refusal, base, "in any topic")
	}
	for _, topic := range admin.SortedKeys(brokersByTopic) {
		holders, err := a.MastersOfTopic(ctx, t, topic)
		if err != nil && !errors.Is(err, admin.ErrNoTopic) {
			return err
		}
		for _, master := range holders {
			if !slices.Contains(brokersByTopic[topic], master.Name) {
				return admin.Invalid(refusal, base, "in topic "+topic+" at "+master.Name)
			}
		}
	}
	return nil
}

// noteShares warns if the shares in the family of a lane add up to more than all messages.
func noteShares(ctx context.Context, a *admin.Conn, b admin.Broker, lane string) {
	groups, _ := GroupsAt(ctx, a, b.Addr) // the user may lack the right
	base := groups[lane].LaneOf()
	sum := 0
	for _, g := range groups {
		if base != "" && g.LaneOf() == base {
			sum += g.Lane().Percent
		}
	}
	if sum > 100 {
		a.Notice("the shares of the lanes of group %s add up to %d%%, which is more than 100%%, so a lane gets less "+
			"than its share: 'goddard group describe %s' shows the real shares", base, sum, base)
	}
}
