// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

// Fences keep the old master of a group from storing messages.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// persist repeats a step that an election or a restart can make fail, for takeoverTimeout at most.
func persist(ctx context.Context, step func() error) error {
	for began := time.Now(); ; {
		err := step()
		final := admin.IsCode(err, protocol.NoPermission) || admin.IsCode(err, protocol.IllegalOperation) || admin.IsCode(err, protocol.RequestCodeNotSupported) ||
			admin.IsCode(err, protocol.ControllerInvalidRequest)
		if err == nil || final || time.Since(began) > takeoverTimeout || !sleep.For(ctx, takeoverPoll) {
			return err
		}
	}
}

// fenceGoddard fences a group for a site. The zero site ends the fence.
func fenceGoddard(ctx context.Context, a *admin.Conn, group string, site protocol.Site) error {
	return persist(ctx, func() error {
		master, err := ownMaster(ctx, a, group)
		if err != nil {
			return err
		}
		if _, err := a.Ask(ctx, master.Addr, &remoting.Command{Code: protocol.SetFence, Body: javajson.Marshal(&site, javajson.Bare)}); err != nil {
			return fmt.Errorf("change the fence of %s: %w", master, err)
		}
		return nil
	})
}

// javaFence has the settings of a fenced Java master. A read-only topic and brokerPermission stop no ordinary send.
var javaFence = map[string]string{"brokerRole": "SLAVE", "slaveReadEnable": "true", keepTimed: "true"}

// fenceJava makes a Java master refuse everything that it would have to store, and returns when its log has stopped growing.
func fenceJava(ctx context.Context, a *admin.Conn, master admin.Node) error {
	settings, err := a.SettingsAt(ctx, admin.NodeSettings(master))
	if err != nil {
		return fmt.Errorf("ask %s for its settings: %w", master, err)
	}
	if _, err := changeSettings(ctx, a, []admin.SettingsServer{admin.NodeSettings(master)}, withKeysOf(settings, javaFence), nil); err != nil {
		return err
	}
	return awaitQuiet(ctx, a, master)
}

// holdTransactions keeps the Java brokers of the source from giving up transactions: see migration.CheckLimit.
func (c *Cutover) holdTransactions(ctx context.Context) error {
	return changeCheckLimits(ctx, c.Source, migration.ChecksDuringMove)
}

// changeCheckLimits changes migration.CheckLimit at the Java masters of a site, and at the slaves that respond, since they may be elected.
func changeCheckLimits(ctx context.Context, a *admin.Conn, change func(string) string) error {
	groups, err := ownBrokers(ctx, a)
	for name, g := range groups {
		for _, id := range admin.SortedKeys(g.BrokerAddrs) {
			server := admin.NodeSettings(nodeAt(name, g.BrokerAddrs[id]))
			settings, err := a.SettingsAt(ctx, server)
			if runsGoddard(settings) && id == protocol.MasterID {
				break
			}
			if old := settings[migration.CheckLimit]; !runsGoddard(settings) && change(old) != old {
				_, err = changeSettings(ctx, a, []admin.SettingsServer{server}, map[string]string{migration.CheckLimit: change(old)}, nil)
			}
			if err != nil && id == protocol.MasterID {
				return fmt.Errorf("change %s of %s: %w", migration.CheckLimit, name, err)
			}
		}
	}
	return err
}

// awaitQuiet returns when the log of a fenced Java master has not grown for quietTime.
func awaitQuiet(ctx context.Context, a *admin.Conn, master admin.Node) error {
	last, since := int64(-1), time.Now()
	return persist(ctx, func() error {
		end, err := logEndAt(ctx, a, master)
		if end != last {
			last, since = end, time.Now()
		}
		if err == nil && time.Since(since) < quietTime {
			return fmt.Errorf("%s still stores messages, although it got brokerRole=SLAVE", master)
		}
		return err
	})
}

// withKeysOf returns the values whose keys are in keys.
func withKeysOf(keys, values map[string]string) map[string]string {
	values = maps.Clone(values)
	maps.DeleteFunc(values, func(key, _ string) bool {
		_, has := keys[key]
		return !has
	})
	return values
}

// electors are the Java servers that can elect another master, which would have no fence. They are the Java
// controllers, or all members of a DLedger group except the master.
type electors struct {
	name  string
	addrs []string
}

func electorsOf(master string, settings map[string]string) electors {
	switch {
	case settings["enableDLegerCommitLog"] == "true":
		e := electors{name: "the other DLedger members"}
		for peer := range strings.SplitSeq(settings["dLegerPeers"], ";") {
			if id, addr, _ := strings.Cut(strings.TrimSpace(peer), "-"); id != settings["dLegerSelfId"] {
				e.addrs = append(e.addrs, seenFrom(master, addr)...)
			}
		}
		return e
	case settings["enableControllerMode"] == "true":
		return electors{"the Java controllers", seenFrom(master, settings["controllerAddr"])}
	}
	return electors{}
}

// isStopped reports whether the server at an address has stopped. It accepts only a refused connection as proof. A
// timeout proves nothing, because other servers may still reach the address.
//
// A machine that is switched off does not answer at all, so the operator must list its server in c.Stopped.
func (c *Cutover) isStopped(ctx context.Context, addr string) bool {
	if slices.Contains(c.Stopped, addr) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := c.Source.Connect(ctx, addr)
	return errors.Is(err, syscall.ECONNREFUSED)
}

// endElections returns the last master of a Java group, when the operator has stopped the servers that could elect another one.
//
// A DLedger leader that is left alone is no longer listed as the master, and nothing at the broker shows that it has all acknowledged
// messages. So the master is watched while the others stop, and then noted at the name servers.
func (c *Cutover) endElections(ctx context.Context, group string) (admin.Node, error) {
	c.saving.Lock()
	fence := c.redirect.Fences[group]
	c.saving.Unlock()
	for told := ""; ; {
		master, err := ownMaster(ctx, c.Source, group)
		if err != nil && fence.Addr == "" {
			return master, err
		} else if err != nil {
			master = nodeAt(group, fence.Addr)
		}
		settings, err := c.Source.SettingsAt(ctx, admin.NodeSettings(master))
		if err != nil {
			return master, fmt.Errorf("the last master, %s, does not respond: %w. Start all servers of the group again", master, err)
		}
		if settings["brokerRole"] != "SLAVE" {
			fence = protocol.JavaFence{Addr: master.Addr, Before: withKeysOf(javaFence, settings)}
		}
		if fence.Addr == "" {
			return master, fmt.Errorf("%s is listed as the master, but has brokerRole=SLAVE: start all servers of the group again", master)
		}
		e := electorsOf(master.Addr, settings)
		running := slices.DeleteFunc(e.addrs, func(addr string) bool { return c.isStopped(ctx, addr) })
		if len(running) == 0 && fence.Addr != master.Addr {
			return master, fmt.Errorf("the master has changed from %s to %s meanwhile: start all servers of the group again", fence.Addr, master.Addr)
		}
		if len(running) == 0 {
			return master, c.save(ctx, func(r *protocol.Redirect) { r.Fences[group] = fence })
		}
		if text := fmt.Sprintf("stop %s now, at %s, and leave the master %s running", e.name, strings.Join(running, ", "), master.Addr); text != told {
			told = text
			c.reportf("%s: %s. An election would undo the fence, so they must not start again. Waiting until they refuse connections (see --stopped)", group, text)
		}
		if !sleep.For(ctx, takeoverPoll) {
			return master, ctx.Err()
		}
	}
}

// Unfence makes the source of a cut-over store messages again, and its name servers name its own brokers. The mirror must not lead.
func Unfence(ctx context.Context, source *admin.Conn, nameServers []string) error {
	if err := endFences(ctx, source, nameServers, 0); err != nil {
		return err
	}
	return changeCheckLimits(ctx, source, migration.ChecksBeforeMove)
}

// endFences is Unfence with a fencing token, see protocol.Site.Token.
func endFences(ctx context.Context, source *admin.Conn, nameServers []string, token int64) error {
	noSite := protocol.Site{Token: token}
	java := map[string]protocol.JavaFence{}
	for _, addr := range nameServers {
		r, err := redirectAt(ctx, source, addr)
		if err != nil {
			return err
		}
		if err := r.To.CheckOrder(noSite); err != nil { // Java brokers check no token
			return err
		}
		maps.Copy(java, r.Fences)
	}
	groups, err := ownBrokers(ctx, source)
	if err != nil {
		return err
	}
	for _, name := range admin.SortedKeys(groups) {
		master, err := ownMaster(ctx, source, name)
		if err != nil {
			return err
		}
		if fence := java[name]; fence.Addr == master.Addr { // otherwise an election has ended the fence
			_, err = changeSettings(ctx, source, []admin.SettingsServer{admin.NodeSettings(master)}, withKeysOf(javaFence, fence.Before), nil)
		} else if err = fenceGoddard(ctx, source, name, noSite); admin.IsCode(err, protocol.RequestCodeNotSupported) {
			continue
		}
		if err != nil {
			return err
		}
	}
	return setRedirect(ctx, source, nameServers, &protocol.Redirect{To: noSite})
}
