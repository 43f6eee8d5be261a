// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
)

type pauseInput struct {
	api.GroupName
	Member string `json:"member" need:"true" doc:"client id, host name or IP address of the member; a host stands for all members on it"`
}

type PauseDone struct {
	api.Done
	Clients []string `json:"clients" doc:"client ids of the connected members that the value of member matches"`
}

func PauseMember(ctx context.Context, c *api.Call, in *pauseInput) (*PauseDone, error) {
	r, err := groupadmin.PauseMember(ctx, c.Admin, c.Target, in.Group, in.Member)
	if err != nil {
		return nil, err
	}
	text := c.Say("%s is paused.", in.Member)
	if len(r.Clients) == 0 {
		text = c.Say("No connected member matches %s. The pause applies when one connects.", in.Member)
	} else if r.Active == 0 {
		text = c.Say("%s is paused. All members are paused now, so the group gets no messages.", in.Member)
	}
	return &PauseDone{api.Done{Message: text}, append([]string{}, r.Clients...)}, nil
}

func ResumeMember(ctx context.Context, c *api.Call, in *pauseInput) (*PauseDone, error) {
	r, err := groupadmin.ResumeMember(ctx, c.Admin, c.Target, in.Group, in.Member)
	if err != nil {
		return nil, err
	}
	text := c.Say("%s is resumed.", in.Member)
	if len(r.StillPausedBy) > 0 {
		text = c.Say("The pause of %s has ended, but %s is still paused.", in.Member, r.StillPausedBy[0])
	}
	return &PauseDone{api.Done{Message: text}, append([]string{}, r.Clients...)}, nil
}

// setPauses marks the paused members of the page, and whether each member gets every message.
func (p *GroupPage) setPauses(configs groupadmin.GroupConfigs) {
	p.Paused = append([]string{}, configs.PausedMembers()...)
	for i := range p.Consumers {
		m := &p.Consumers[i]
		m.PausedBy = groupadmin.PausedBy(p.Paused, m.Client, m.Address)
	}
	for _, cfg := range configs {
		p.ToAll = p.ToAll || cfg.DeliversToAll()
	}
}
