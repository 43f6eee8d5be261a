// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

// The table that compares the lanes of a group with their base.

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxSideTopics is the number of topics up to which the failures of a side are read.
const maxSideTopics = 20

// SideRow is a base group or a lane at all brokers.
type SideRow struct {
	Group  string      `json:"group" doc:"name of the base group or of the lane"`
	Takes  []string    `json:"takes,omitempty" doc:"the lane's filter or real share; several if the brokers differ; absent for the base"`
	States []SideState `json:"states,omitempty" doc:"states of the lane; several if the brokers differ; absent for the base"`
	Rate   *float64    `json:"deliveredPerSecond,omitempty" doc:"messages per second that the group has received in the last minute; absent if unknown"`
	Failed *float64    `json:"failedPerSecond,omitempty" doc:"messages per second that became retries or dead letters in the last minute; absent if unknown"`
	Lag    *int64      `json:"unreadMessages,omitempty" doc:"lag: number of messages that the group has not consumed yet; absent if unknown"`
	Dead   int64       `json:"deadLetters" doc:"number of dead letters of the group"`
}

type SideState struct {
	State   string   `json:"state" doc:"state of the lane, as in the list lanes"`
	Brokers []string `json:"brokers" doc:"brokers at which the lane has this state"`
}

// RateValue returns the value of Rate, which must be set.
func (r SideRow) RateValue() float64 { return *r.Rate }

// FailedValue returns the value of Failed, which must be set.
func (r SideRow) FailedValue() float64 { return *r.Failed }

// LagValue returns the value of Lag, which must be set.
func (r SideRow) LagValue() int64 { return *r.Lag }

// Deleted reports whether the row is a lane that no broker has as a group.
func (r SideRow) Deleted() bool {
	return len(r.States) == 1 && r.States[0].State == protocol.LaneDeleted
}

// setSides sets p.Sides from p.Lanes.
func (p *GroupPage) setSides(ctx context.Context, c *api.Call) {
	p.Sides = SidesOf(p.Lanes)
	parallel.For(api.MaxParallel, len(p.Sides), func(i int) { p.Sides[i].measure(ctx, c) })
}

// SidesOf returns a row for the base, and one for each lane. lanes is sorted by name.
func SidesOf(lanes []LaneRow) []SideRow {
	if len(lanes) == 0 {
		return nil
	}
	rows := []SideRow{{Group: lanes[0].Base}}
	for _, l := range lanes {
		if rows[len(rows)-1].Group != l.Lane {
			rows = append(rows, SideRow{Group: l.Lane})
		}
		row := &rows[len(rows)-1]
		if takes := cmp.Or(l.Share, l.Takes); takes != "" && !slices.Contains(row.Takes, takes) {
			row.Takes = append(row.Takes, takes)
		}
		i := slices.IndexFunc(row.States, func(s SideState) bool { return s.State == l.State })
		if i < 0 {
			i = len(row.States)
			row.States = append(row.States, SideState{State: l.State})
		}
		row.States[i].Brokers = append(row.States[i].Brokers, l.Broker)
	}
	return rows
}

// measure sets the numbers that all brokers report. The rate counts deliveries, because the offsets of a side also pass
// over the messages of the other sides.
func (r *SideRow) measure(ctx context.Context, c *api.Call) {
	r.Dead = c.Snap.DeadLetters[r.Group]
	stats, err := groupadmin.Backlog(ctx, c.Admin, c.Target, r.Group, protocol.FewLightQueues)
	if err != nil {
		return
	}
	var lag int64
	topics := map[string]bool{}
	for q, progress := range stats.OffsetTable {
		lag += progress.Lag()
		topics[q.Topic] = true
	}
	r.Lag = &lag
	r.Rate = &stats.ConsumeTps
	if len(topics) > maxSideTopics {
		return
	}
	var failed float64
	for topic := range topics {
		t, err := clusteradmin.ReadTraffic(ctx, c.Admin, topic, clusteradmin.CounterGroupFailed, topic+"@"+r.Group)
		if err != nil && !errors.Is(err, admin.ErrNoTopic) {
			return
		}
		failed += t.Rate
	}
	r.Failed = &failed
}
