// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// UpgradeOf returns the state of the upgrade of several broker groups together: the lowest finished format, all blockers, and the earliest
// automatic end. It asks one broker of each group.
func UpgradeOf(ctx context.Context, a *admin.Conn, brokers []admin.Broker) (all protocol.UpgradeStatus, err error) {
	each, err := admin.Each("ask for the state of the upgrade", brokers, func(b admin.Broker) (*protocol.UpgradeStatus, error) {
		req := &remoting.Command{Code: protocol.GetUpgrade}
		body, err := admin.Fetch[protocol.UpgradeStatus](ctx, a, b.Addr, req, "the state of the upgrade of "+b.String())
		if protocol.HasCode(err, protocol.RequestCodeNotSupported) {
			older := protocol.UpgradeBlocker{Step: "upgrade " + b.Addr, Older: true}
			return &protocol.UpgradeStatus{Finished: dataformat.Reversible, Blockers: []protocol.UpgradeBlocker{older}}, nil
		}
		return body, err
	})
	if err != nil {
		return all, err
	}
	for i, s := range each {
		if i == 0 || s.Finished < all.Finished {
			all.Finished = s.Finished
		}
		if s.Automatic && (!all.Automatic || s.SecondsLeft < all.SecondsLeft) {
			all.Automatic, all.SecondsLeft = true, s.SecondsLeft
		}
		all.Newest, all.Mirror, all.Blockers = max(all.Newest, s.Newest), all.Mirror || s.Mirror, append(all.Blockers, s.Blockers...)
	}
	return all, nil
}

// CheckUpgrade returns the masters of a target and the state of their upgrade, or why that cannot be finished now.
func CheckUpgrade(ctx context.Context, a *admin.Conn, t admin.Target) (masters []admin.Broker, s protocol.UpgradeStatus, err error) {
	brokers, err := a.Readable(ctx, t)
	if err != nil {
		return nil, s, err
	}
	// A master of an older version sees no blocker, because it checks only for its own newest format.
	infos, _ := ExtendedNodeInfos(ctx, a, t) // the masters report the brokers that do not respond
	if older := olderBrokers(infos); len(older) > 0 {
		return nil, s, fmt.Errorf("the upgrade cannot be finished yet: %s", older)
	}
	switch s, err = UpgradeOf(ctx, a, brokers); {
	case err != nil:
		return nil, s, err
	case len(s.Blockers) > 0:
		return nil, s, fmt.Errorf("the upgrade cannot be finished yet: %s", dataformat.Blockers(s.Blockers))
	case s.Mirror:
		return nil, s, errors.New("this cluster is a mirror, and takes the data format of its source: finish the upgrade there")
	}
	if masters, err = a.Masters(ctx, t); err != nil {
		return nil, s, err
	}
	if absent := a.Absent(t); len(absent) > 0 {
		return nil, s, fmt.Errorf("the upgrade cannot be finished while a group has no master (%s): see 'goddard cluster describe'", strings.Join(absent, ", "))
	}
	return masters, s, nil
}

// olderBrokers returns the brokers that report a lower data format than another broker does.
func olderBrokers(infos []NodeInfo) (older dataformat.Blockers) {
	newest := 0
	for _, n := range infos {
		newest = max(newest, int(n.Number(protocol.FormatKey)))
	}
	for _, n := range infos {
		if format := int(n.Number(protocol.FormatKey)); format > 0 {
			older.AddMember(dataformat.Member{Addr: n.Addr, Format: format}, newest)
		}
	}
	return older
}

// FinishUpgrade raises the data format of the groups of masters to the newest one, and returns the masters that have done so. It can be repeated.
func FinishUpgrade(ctx context.Context, a *admin.Conn, masters []admin.Broker) ([]admin.Broker, error) {
	return admin.Change("finish the upgrade", masters, func(b admin.Broker) error {
		_, err := a.ChangeMaster(ctx, &b, &remoting.Command{Code: protocol.FinishUpgrade})
		return err
	})
}
