// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
)

type pauseInput struct {
	groupName
	Member string `json:"member" need:"true" doc:"client id, host name or IP address of the member; a host stands for all members on it"`
}

type pauseDone struct {
	done
	Clients []string `json:"clients" doc:"client ids of the connected members that the value of member matches"`
}

func pauseMember(ctx context.Context, c *call, in *pauseInput) (*pauseDone, error) {
	r, err := groupadmin.PauseMember(ctx, c.admin, c.target, in.Group, in.Member)
	if err != nil {
		return nil, err
	}
	text := c.say("%s is paused.", in.Member)
	if len(r.Clients) == 0 {
		text = c.say("No connected member matches %s. The pause applies when one connects.", in.Member)
	} else if r.Active == 0 {
		text = c.say("%s is paused. All members are paused now, so the group gets no messages.", in.Member)
	}
	return &pauseDone{done{Message: text}, append([]string{}, r.Clients...)}, nil
}

func resumeMember(ctx context.Context, c *call, in *pauseInput) (*pauseDone, error) {
	r, err := groupadmin.ResumeMember(ctx, c.admin, c.target, in.Group, in.Member)
	if err != nil {
		return nil, err
	}
	text := c.say("%s is resumed.", in.Member)
	if len(r.StillPausedBy) > 0 {
		text = c.say("The pause of %s has ended, but %s is still paused.", in.Member, r.StillPausedBy[0])
	}
	return &pauseDone{done{Message: text}, append([]string{}, r.Clients...)}, nil
}

// setPauses marks the paused members of the page, and whether each member gets every message.
func (p *groupPage) setPauses(configs groupadmin.GroupConfigs) {
	p.Paused = append([]string{}, configs.PausedMembers()...)
	for i := range p.Consumers {
		m := &p.Consumers[i]
		m.PausedBy = groupadmin.PausedBy(p.Paused, m.Client, m.Address)
	}
	for _, cfg := range configs {
		p.ToAll = p.ToAll || cfg.DeliversToAll()
	}
}
