// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// OffsetDeletion is a plan to delete the offsets of a group in a topic.
type OffsetDeletion struct {
	protocol.DeleteOffsetsHeader
	// Brokers has the masters at which the group has offsets in the topic.
	Brokers []admin.Broker
	// Unread is the number of messages that the group has not consumed there.
	Unread int64
}

// PlanOffsetDeletion asks all masters of a topic what DeleteOffsets would delete. It fails if one of them would refuse,
// or if the group has no offsets in the topic.
func PlanOffsetDeletion(ctx context.Context, a *admin.Conn, t admin.Target, group, topic string) (*OffsetDeletion, error) {
	masters, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	plan := &OffsetDeletion{Group: group, Topic: topic}
	op := "check the offsets of group " + group
	previews, err := admin.Each(op, masters, func(b admin.Broker) (*protocol.DeletedOffsets, error) {
		resp, err := plan.send(ctx, a, b, protocol.PreviewDeleteOffsets)
		if err != nil {
			return nil, err
		}
		return admin.Read[protocol.DeletedOffsets](resp, "the offsets of group "+group)
	})
	if err != nil {
		return nil, err
	}
	for i, preview := range previews {
		if preview.Found {
			plan.Brokers = append(plan.Brokers, masters[i])
			plan.Unread += preview.Unread
		}
	}
	if len(plan.Brokers) == 0 {
		return nil, fmt.Errorf("group %s has no offsets in topic %s: see 'goddard topic describe %[2]s'", group, topic)
	}
	return plan, nil
}

// DeleteOffsets carries out a plan. It returns the brokers that have deleted the offsets, also with an error.
func DeleteOffsets(ctx context.Context, a *admin.Conn, plan *OffsetDeletion) ([]admin.Broker, error) {
	return admin.Change("delete the offsets of group "+plan.Group, plan.Brokers, func(b admin.Broker) error {
		_, err := plan.send(ctx, a, b, protocol.DeleteOffsets)
		return err
	})
}

func (d *OffsetDeletion) send(ctx context.Context, a *admin.Conn, b admin.Broker, code int32) (*remoting.Command, error) {
	resp, err := a.ChangeMaster(ctx, &b, &remoting.Command{Code: code, Header: header.Of(&d.DeleteOffsetsHeader)})
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		err = fmt.Errorf("%w: Java brokers cannot delete offsets. Use 'goddard offset skip'", err)
	}
	return resp, err
}
