// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

import (
	"cmp"
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

type quotaList struct {
	Quotas []quota.Quota `json:"quotas" doc:"all quotas; those of users, topics and namespaces apply to each server separately, and those of consumer groups to the whole cluster"`
	Users  bool          `json:"users" doc:"true if access control is on; quotas of users apply only then"`
}

type quotasQuery struct {
	Sort string `json:"sort" enum:"name|messages|bytes|readBytes|connections" doc:"column by which the list is sorted; default: by kind and name"`
	api.Ordering
}

func ListQuotas(ctx context.Context, c *api.Call, in *quotasQuery) (*quotaList, error) {
	listing, err := accessadmin.Quotas(ctx, c.Admin, c.Target)
	if errors.Is(err, accessadmin.ErrNoQuotas) {
		c.Warnings, err = append(c.Warnings, c.Say("These brokers have no quotas: they are RocketMQ.")), nil
	}
	api.Sort(c, listing.Quotas, in.Sort, in.Ordering,
		api.LowestFirst("name", func(q quota.Quota) string { return q.Name }),
		api.HighestFirst("messages", func(q quota.Quota) int64 { return q.Messages }),
		api.HighestFirst("bytes", func(q quota.Quota) int64 { return q.Bytes }),
		api.HighestFirst("readBytes", func(q quota.Quota) int64 { return q.ReadBytes }),
		api.HighestFirst("connections", func(q quota.Quota) int64 { return q.Connections }),
	)
	return &quotaList{append([]quota.Quota{}, listing.Quotas...), listing.Users}, err
}

type quotaSubject struct {
	Kind quota.Kind `json:"kind" need:"true" enum:"user|topic|group|namespace" doc:"whether the quota is for a user, a topic, a consumer group or a namespace"`
	Name string     `json:"name" need:"true" doc:"name of the subject; * means the default quota, for each user or topic that has no quota of its own"`
}

type quotaInput struct {
	quotaSubject
	Namespace   string `json:"inNamespace" doc:"namespace that is put before the name of a topic or group; default: the name is complete"`
	Messages    *int64 `json:"messages" doc:"maximum number of messages sent per second or, for a consumer group, delivered per second; 0 means no limit; default: unchanged"`
	Bytes       *int64 `json:"bytes" doc:"maximum number of bytes sent per second, counting bodies and properties; not for groups; 0 means no limit; default: unchanged"`
	ReadBytes   *int64 `json:"readBytes" doc:"maximum number of bytes delivered per second; not for groups; 0 means no limit; default: unchanged"`
	Connections *int64 `json:"connections" doc:"maximum number of connections; only for users; 0 means no limit; default: unchanged"`
}

// completeName gives the name of a topic or group its namespace.
func (in *quotaInput) completeName() error {
	switch {
	case in.Namespace == "" || in.Kind == quota.User || in.Kind == quota.Namespace:
		return nil
	case namespace.Check(in.Namespace) != nil:
		return apierror.Invalid("a namespace has 1 to 64 letters, digits or characters of _ - |, and is no system name")
	case in.Name == "*":
		return apierror.Invalid("the default quota applies to all namespaces, so it cannot be set within one")
	}
	in.Name = namespace.Full(in.Namespace, in.Name)
	return nil
}

func SetQuota(ctx context.Context, c *api.Call, in *quotaInput) (*api.Done, error) {
	if cmp.Or(in.Messages, in.Bytes, in.ReadBytes, in.Connections) == nil {
		return nil, apierror.Invalid("set at least one limit; 0 means no limit")
	}
	if err := in.completeName(); err != nil {
		return nil, err
	}
	change := quota.Change{Subject: quota.Subject(in.quotaSubject), Messages: in.Messages, Bytes: in.Bytes, ReadBytes: in.ReadBytes, Connections: in.Connections}
	_, err := accessadmin.ChangeQuota(ctx, c.Admin, c.Target, change)
	if err == nil && accessadmin.LacksSubject(ctx, c.Admin, c.Target, change.Subject) {
		return &api.Done{Message: c.Say("The quota was set, but has no effect until %s is created.", in.Name), Location: "/quotas"}, nil
	}
	return &api.Done{Message: c.Say("The quota of %s was set.", in.Name), Location: "/quotas"}, err
}

func DeleteQuota(ctx context.Context, c *api.Call, in *quotaSubject) (*api.Done, error) {
	deleted, err := accessadmin.ChangeQuota(ctx, c.Admin, c.Target, quota.Change{Subject: quota.Subject(*in), Delete: true})
	if err == nil && len(deleted.Quotas) == 0 {
		err = apierror.Missing("%s has no quota", in.Name)
	}
	return &api.Done{Message: c.Say("The quota of %s was deleted.", in.Name), Location: "/quotas"}, err
}
