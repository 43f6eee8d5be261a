// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ReleaseStep is a way to end a hold for good.
type ReleaseStep string

// The values of ReleaseStep.
const (
	// ForgetTopic deletes the offsets of a group in a topic to which no member subscribes.
	ForgetTopic ReleaseStep = "delete_offsets"
	// ForgetDeparted deletes the offsets of the departed members of a group with deliver.to=all.
	ForgetDeparted ReleaseStep = "delete_departed"
	// StopHolding adds the topic to hold.except, for a group that reads the topic, or whose offsets cannot be deleted.
	StopHolding ReleaseStep = "stop_holding"
)

// Release is a plan to end the hold of one group in one topic.
type Release struct {
	Group  string      `json:"group"`
	Topic  string      `json:"topic"`
	Unread int64       `json:"unread"`
	Step   ReleaseStep `json:"step"`

	deletion *OffsetDeletion // is nil for StopHolding
}

// PlanReleases returns how to end the holds in a topic that cause a refusal or soon will, sorted by group. It fails
// unless all masters of the topic respond, because a member may be known to only one of them.
func PlanReleases(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (plans []Release, err error) {
	masters, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	byBroker, err := topicadmin.Holds(ctx, a, t, topic)
	if err != nil {
		return nil, err
	}
	byGroup := map[string][]protocol.LogHold{}
	for _, holds := range byBroker {
		for _, h := range holds.Holds {
			byGroup[h.Group] = append(byGroup[h.Group], h)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(byGroup)) {
		r := Release{Group: group, Topic: topic, Step: releaseStep(byGroup[group])}
		for _, h := range byGroup[group] {
			r.Unread += h.Messages
		}
		switch r.Step {
		case "":
			continue
		case ForgetDeparted:
			r.deletion = &OffsetDeletion{Group: group, Topic: topic, Brokers: masters}
		case ForgetTopic:
			r.deletion, err = PlanOffsetDeletion(ctx, a, t, group, topic)
			if admin.IsCode(err, protocol.IllegalOperation) { // For example, the group has lanes.
				r.Step = StopHolding
			} else if err != nil {
				return nil, err
			}
		}
		plans = append(plans, r)
	}
	return plans, nil
}

// releaseStep returns the step for the holds of one group at all brokers, or "" if none of them is large.
func releaseStep(holds []protocol.LogHold) ReleaseStep {
	has := func(state protocol.HoldState, large bool) bool {
		return slices.ContainsFunc(holds, func(h protocol.LogHold) bool { return h.State == state && (h.Large || !large) })
	}
	switch {
	case !slices.ContainsFunc(holds, func(h protocol.LogHold) bool { return h.Large }):
		return ""
	case has(protocol.HoldReading, true):
		return StopHolding
	case has(protocol.HoldDeparted, true):
		return ForgetDeparted
	case has(protocol.HoldReading, false) || has(protocol.HoldDeparted, false):
		return StopHolding
	}
	return ForgetTopic
}

// Apply carries out a plan.
func (r *Release) Apply(ctx context.Context, a *admin.Conn, t admin.Target) (err error) {
	switch r.Step {
	case ForgetTopic:
		_, err = DeleteOffsets(ctx, a, r.deletion)
	case ForgetDeparted:
		_, err = admin.Change("delete the offsets of departed members of group "+r.Group, r.deletion.Brokers, func(b admin.Broker) error {
			_, err := r.deletion.send(ctx, a, b, protocol.DeleteDepartedOffsets)
			return err
		})
	case StopHolding:
		err = r.stopHolding(ctx, a, t)
	}
	return err
}

func (r *Release) stopHolding(ctx context.Context, a *admin.Conn, t admin.Target) error {
	configs, err := Group(ctx, a, t, r.Group)
	if len(configs) == 0 {
		return fmt.Errorf("change %s of group %s: %w", protocol.AttrHoldExcept, r.Group, err)
	}
	topics := []string{r.Topic}
	for _, cfg := range configs {
		if list := cfg.Attributes[protocol.AttrHoldExcept]; list != "" {
			topics = append(topics, strings.Split(list, protocol.TopicSeparator)...)
		}
	}
	slices.Sort(topics)
	list := strings.Join(slices.Compact(topics), protocol.TopicSeparator)
	for broker, cfg := range configs {
		cfg = cfg.Clone()
		cfg.Attributes = map[string]string{"+" + protocol.AttrHoldExcept: list}
		configs[broker] = cfg
	}
	if _, updateErr := UpdateGroup(ctx, a, t, configs); updateErr != nil { // For example, the upgrade is not finished.
		err = errors.Join(err, fmt.Errorf("%w; instead, 'goddard offset skip %[2]s %[3]s' gives up the present backlog, and "+
			"'goddard group update %[2]s --attribute hold.log=false' ends the holds in all topics", updateErr, r.Group, r.Topic))
	}
	return err
}
