// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Takeover makes a Goddard slave the master of its broker group instead of a Java broker, without losing a message. The
// steps are Redirect, StopWrites and Finish. Before Finish, Undo restores the roles.
type Takeover struct {
	Old, New admin.Node
	Accepted []string // kinds of protocol.AcceptableLacks
	admin    *admin.Conn
	before   map[string]string // settings of Old
	spareID  int64             // for Old

	javaSlaves []string // addresses
}

// PrepareTakeover finds the brokers of a group. broker is the brokerName of the group or, if it has several slaves, the address of the one
// to become the master. It can be called again after a takeover was interrupted before StopWrites.
func PrepareTakeover(ctx context.Context, a *admin.Conn, cluster, broker string) (*Takeover, error) {
	chosen, err := a.Nodes(ctx, admin.Target{Cluster: cluster, Broker: broker})
	if err != nil {
		return nil, err
	}
	group := chosen[0].Name
	all, err := a.Nodes(ctx, admin.Target{Cluster: chosen[0].Cluster, Broker: group})
	if err != nil {
		return nil, err
	}
	t := &Takeover{admin: a, spareID: 1}
	var slaves []string
	for _, n := range all {
		t.spareID = max(t.spareID, n.ID+1)
		s, err := a.SettingsAt(ctx, admin.NodeSettings(n))
		if err != nil {
			return nil, fmt.Errorf("ask %s for its settings: %w", n, err)
		}
		goddard := runsGoddard(s)
		switch {
		case !goddard && migration.Elects(s):
			return nil, migration.Check(&migration.Source{Addr: n.Addr, Settings: s}).Refusal(migration.Live, nil)
		case s["enableControllerMode"] == "true":
			return nil, fmt.Errorf("controllers elect the master of %s: see 'goddard cluster elect %s'", group, group)
		case s["brokerRole"] != "SLAVE" && goddard:
			return nil, fmt.Errorf("the master %s runs Goddard already", n)
		case s["brokerRole"] != "SLAVE":
			t.Old, t.before = n, s
		case !goddard:
			t.javaSlaves = append(t.javaSlaves, n.Addr)
		case goddard && (len(chosen) > 1 || chosen[0].Addr == n.Addr):
			t.New = n
			slaves = append(slaves, n.Addr)
		}
	}
	switch {
	case t.Old.Addr == "":
		return nil, fmt.Errorf("group %s has no master. If its last one is lost, 'goddard config set brokerRole=ASYNC_MASTER --broker HOST:PORT' makes a slave the master", group)
	case len(slaves) == 0:
		return nil, fmt.Errorf("group %s has no slave that runs Goddard: start one with brokerRole=SLAVE, and wait until it has copied the messages", group)
	case len(slaves) > 1:
		return nil, fmt.Errorf("group %s has several slaves that run Goddard: choose one of %s", group, strings.Join(slaves, ", "))
	}
	return t, nil
}

// Check returns what would not carry over from the old master.
func (t *Takeover) Check(ctx context.Context) (migration.Findings, error) {
	source, err := readSource(ctx, t.admin, t.Old.Addr, t.before)
	if err != nil {
		return nil, err
	}
	source.JavaSlaves = t.javaSlaves
	return migration.Check(source), nil
}

// logEnds returns where the logs of both brokers end.
func (t *Takeover) logEnds(ctx context.Context) (old, next int64, err error) {
	if old, err = logEndAt(ctx, t.admin, t.Old); err == nil {
		next, err = logEndAt(ctx, t.admin, t.New)
	}
	return old, next, err
}

func logEndAt(ctx context.Context, a *admin.Conn, n admin.Node) (int64, error) {
	info, err := runtimeInfoAt(ctx, a, n.Addr)
	if err != nil {
		return 0, fmt.Errorf("ask %s for the end of its log: %w", n, err)
	}
	return strconv.ParseInt(info["commitLogMaxOffset"], 10, 64)
}

// runtimeInfoAt returns the statistics of a broker. It repeats the request for up to takeoverTimeout while the broker fails it: RocketMQ 4
// does so in the first seconds after its start, and the first response of any Java broker can take seconds.
func runtimeInfoAt(ctx context.Context, a *admin.Conn, addr string) (map[string]string, error) {
	for began := time.Now(); ; {
		resp, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.GetBrokerRuntimeInfo})
		if err == nil {
			info, err := admin.Read[protocol.KVTable](resp, "the state of "+addr)
			if err != nil {
				return nil, err
			}
			return info.Table, nil
		}
		starting := protocol.HasCode(err, protocol.SystemError, protocol.SystemBusy) || errors.Is(err, context.DeadlineExceeded)
		if !starting || time.Since(began) > takeoverTimeout {
			return nil, err
		}
		if !sleep.For(ctx, takeoverPoll) {
			return nil, err
		}
	}
}

// Behind returns how many bytes of the log the slave does not have yet.
func (t *Takeover) Behind(ctx context.Context) (int64, error) {
	old, next, err := t.logEnds(ctx)
	return old - next, err
}

// Redirect makes clients send to the slave, which forwards to the master. Clients know this when they have requested routes again.
// Until then, the old master accepts messages, too. It may be called again, in case that the old master has registered itself meanwhile.
func (t *Takeover) Redirect(ctx context.Context) error {
	nodes, err := t.admin.Nodes(ctx, admin.Target{Cluster: t.Old.Cluster, Broker: t.Old.Name})
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if n.ID == protocol.MasterID && n.Addr == t.New.Addr {
			return nil
		}
	}
	if err := t.act(ctx, true); err != nil {
		return err
	}
	values := map[string]string{"brokerId": strconv.FormatInt(t.spareID, 10)}
	if _, known := t.before[keepTimed]; known {
		values[keepTimed] = "true"
	}
	if v, known := t.before[migration.CheckLimit]; known {
		values[migration.CheckLimit] = migration.ChecksDuringMove(v)
	}
	if err := t.setOld(ctx, values); err != nil {
		return err
	}
	return t.act(ctx, true) // the old master may have registered as the master between both
}

// ErrNotReady is wrapped by the error of Redirect while the slave cannot act as the master yet.
var ErrNotReady = errors.New("the slave is not ready")

func (t *Takeover) act(ctx context.Context, acting bool) error {
	_, err := t.admin.Ask(ctx, t.New.Addr, &remoting.Command{Code: protocol.ActAsMaster, Header: header.Of(&protocol.ActAsMasterHeader{Acting: acting})})
	if admin.IsCode(err, protocol.ServiceNotAvailable) {
		return fmt.Errorf("%w: %w", ErrNotReady, err)
	}
	if err != nil {
		return fmt.Errorf("change the registration of %s: %w", t.New, err)
	}
	return nil
}

// setOld changes settings of the old master. It registers again at once, because brokerPermission is among them.
func (t *Takeover) setOld(ctx context.Context, values map[string]string) error {
	values["brokerPermission"] = t.before["brokerPermission"]
	_, err := changeSettings(ctx, t.admin, []admin.SettingsServer{admin.NodeSettings(t.Old)}, values, nil)
	return err
}

const (
	takeoverTimeout = 20 * time.Second       // for the slave to copy the last messages, and to become the master
	takeoverPoll    = 100 * time.Millisecond // between two checks
	// quietTime is how long the log of the old master must not grow: it may still store messages that it has accepted before. Clients wait
	// meanwhile, for 3 s at most.
	quietTime = 500 * time.Millisecond
)

// keepTimed is the setting with which a Java broker keeps timed messages that it cannot deliver because its brokerId is not 0. Otherwise it
// discards them, and counts them as delivered. Versions without this setting always keep them.
const keepTimed = "timerEnableRetryUntilSuccess"

// StopWrites makes the old master refuse everything that it would have to store, and waits until the slave has all its messages. It first
// checks that the slave can take over.
func (t *Takeover) StopWrites(ctx context.Context) error {
	if err := AwaitTakeover(ctx, t.admin, t.New.Addr, t.Accepted); err != nil {
		return err
	}
	if err := t.setOld(ctx, map[string]string{"brokerRole": "SLAVE"}); err != nil {
		return err
	}
	if err := awaitQuiet(ctx, t.admin, t.Old); err != nil {
		return err
	}
	return t.until(ctx, "copy the last messages", func() (bool, error) {
		old, next, err := t.logEnds(ctx)
		return old == next, err
	})
}

// Finish promotes the slave. The end of ctx does not interrupt Finish, because the old master no longer accepts
// messages, and the broker group would be left without a master.
func (t *Takeover) Finish(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	_, err := changeSettings(ctx, t.admin, []admin.SettingsServer{admin.NodeSettings(t.New)}, map[string]string{"brokerRole": "ASYNC_MASTER"}, nil)
	if err != nil {
		return err
	}
	return t.until(ctx, "become the master", func() (bool, error) {
		resp, err := t.admin.Ask(ctx, t.New.Addr, &remoting.Command{Code: protocol.GetBrokerRuntimeInfo})
		if err != nil {
			return false, nil
		}
		info, err := admin.Read[protocol.KVTable](resp, "the state of "+t.New.String())
		return err == nil && info.Table["brokerActive"] == "true", err
	})
}

// until waits until the slave has done something.
func (t *Takeover) until(ctx context.Context, what string, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, takeoverTimeout, fmt.Errorf("%s did not %s within %v: see its log", t.New, what, takeoverTimeout))
	defer cancel()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if !sleep.For(ctx, takeoverPoll) {
			return context.Cause(ctx)
		}
	}
}

// Undo makes the old master accept messages again, and clients send to it.
func (t *Takeover) Undo(ctx context.Context) error {
	role := t.before["brokerRole"]
	values := map[string]string{"brokerRole": role, "brokerId": "0"}
	if v, known := t.before[keepTimed]; known {
		values[keepTimed] = v
	}
	if v, known := t.before[migration.CheckLimit]; known {
		values[migration.CheckLimit] = migration.ChecksBeforeMove(v)
	}
	// Name servers must always have a master. The slave may register as the master between the first two.
	err := errors.Join(t.setOld(ctx, values), t.act(ctx, false), t.setOld(ctx, values))
	if err != nil {
		return fmt.Errorf("restore the old master %s, which needs brokerRole=%s and brokerId=0: %w", t.Old, role, err)
	}
	return nil
}
