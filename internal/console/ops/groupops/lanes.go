// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

// Consumer lanes: their part of the page of a group, and of the operations on groups.

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LaneRow is the state of a consumer lane at one broker.
type LaneRow struct {
	Lane     string `json:"lane" doc:"name of the lane"`
	Base     string `json:"base" doc:"name of the base group, which gets the messages that the lane does not take"`
	Broker   string `json:"broker" doc:"name of the broker"`
	Takes    string `json:"takes,omitempty" doc:"the lane's filter, or its share such as 5%; absent for a deleted lane"`
	Fallback string `json:"fallback,omitempty" doc:"how long the lane may have no member before its messages go to the base, or never; absent for a deleted lane"`
	State    string `json:"state" enum:"starting|active|fallen-back|deleted" doc:"state of the lane; fallen-back means that it has no member and the base gets its messages, and deleted means that its last messages still go to the base"`
	Share    string `json:"realShare,omitempty" doc:"share that the lane really gets, which other lanes can lower"`
}

// setLanes sets the lanes of the group, or the group itself if it is a lane.
func (p *GroupPage) setLanes(checks map[string]*protocol.GroupCheck) {
	for _, l := range groupadmin.LanesIn(checks) {
		p.Lanes = append(p.Lanes, LaneRow{l.Lane, l.Base, l.Broker, l.Takes, l.Fallback, l.State, l.ShareText()})
	}
}

// laneInput holds the parameters that say which messages a lane takes.
type laneInput struct {
	LaneFilter   string `json:"laneFilter" doc:"SQL92 expression that selects the messages of a lane; a lane has either this or lanePercent"`
	LanePercent  *int32 `json:"lanePercent" doc:"share of the messages that a lane gets, from 0 to 100, by sharding key or else by message id"`
	LaneFallback string `json:"laneFallback" doc:"how long a lane may have no member before its messages go to the base, such as 5m, or never; default for a new lane: 1m"`
}

// changes returns the changes of attributes for the parameters. before has the attributes of an existing group.
func (in *laneInput) changes(before map[string]string) (map[string]string, error) {
	changes := map[string]string{}
	switch {
	case in.LaneFilter != "" && in.LanePercent != nil:
		return nil, apierror.Invalid("a lane has either a filter or a share")
	case in.LaneFilter != "":
		groupadmin.SetLaneRule(changes, before, in.LaneFilter, 0)
	case in.LanePercent != nil:
		groupadmin.SetLaneRule(changes, before, "", int(*in.LanePercent))
	}
	if in.LaneFallback != "" {
		changes["+"+protocol.AttrLaneFallback] = in.LaneFallback
	}
	for _, change := range slices.Sorted(maps.Keys(changes)) {
		key, isSet := strings.CutPrefix(change, "+")
		if !isSet {
			continue
		}
		if err := attr.Group.Check(key, changes[change]); err != nil {
			return nil, apierror.Invalid("%v", err)
		}
	}
	return changes, nil
}

// addTo adds the parameters to the settings of a new group.
func (in *laneInput) addTo(cfg *protocol.SubscriptionGroupConfig) error {
	changes, err := in.changes(nil)
	if len(changes) > 0 {
		maps.Copy(changes, cfg.Attributes)
		cfg.Attributes = changes
	}
	return err
}

// checkBaseRight returns an error unless the user may change the base group of a lane. base is "" for other groups.
func checkBaseRight(c *api.Call, base string) error {
	guard, caller, restricted := c.Caller()
	if base == "" || !restricted {
		return nil
	}
	k := guard.Begin(caller, "change a lane of "+base)
	k.Need(auth.Update, auth.Group, []byte(base))
	if e, ok := errors.AsType[*protocol.Error](k.End()); ok {
		return apierror.Refused(http.StatusForbidden, "%v", e.Remark)
	}
	return nil
}
