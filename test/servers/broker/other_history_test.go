// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMasterDoesNotTakeTheRouteFromTheMessages(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	registers := func(cfg *broker.Config) { cfg.Identity.Name, cfg.Names.Addrs = "shop", []string{c.NameServerText()} }
	refused := func(r *running, want string) {
		t.Helper()
		r.Probe().Registrar.Wait(t.Context())
		_, err := broker.New(t.Context(), testConfig(t, registers), r.testDeps())
		if err == nil || !strings.Contains(err.Error(), want+r.addr) {
			t.Fatalf("the start of an empty master: %v, want %q", err, want+r.addr)
		}
	}
	master := startMaster(t, registers)
	master.send(master.topic(), "unread", nil)
	slave := startSlave(t, master, registers, func(c *broker.Config) { c.Replication.MasterAddr = master.slaves.Addr().String() })
	slave.copied(master)
	refused(master, "has a master with messages at ")
	master.stop()
	refused(slave, "but the slave at ")
}

// A master has run without its data, and a consumer has an offset from that time.
func TestOffsetOfAnotherHistorySkipsNothing(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	topic, group := master.topic(), master.group()
	master.fill(topic, 40, "")
	master.success(protocol.UpdateConsumerOffset, ext{"topic": topic, "consumerGroup": group, "queueId": 0, "commitOffset": 10})
	slave := startServer(t, testConfig(t, func(c *broker.Config) {
		c.Identity.Role, c.Identity.ID = brokerconfig.Slave, 1
		c.Identity.ChangesPath = filepath.Join(t.TempDir(), "broker.properties")
	}))
	parts := slave.server.Broker().Probe()
	parts.Role.MasterFound(master.addr, master.slaves.Addr().String())
	slave.until("the slave has everything", func() bool { return parts.State.Copied() && parts.Store.LogEnd() >= master.Probe().Store.LogEnd() })

	empty := startMaster(t)
	parts.Role.MasterFound(empty.addr, empty.slaves.Addr().String())
	master.stop()
	slave.until("the slave notices the other log", parts.Role.Diverged)
	pull := func(offset int64) answer {
		return slave.pull(topic, group, offset, ext{"sysFlag": protocol.PullCommit | protocol.PullSubscription, "commitOffset": offset})
	}
	if a := pull(25); a.Code != protocol.ServiceNotAvailable {
		t.Errorf("a pull at the slave: %d %s", a.Code, a.Remark)
	}
	if info := slave.success(protocol.GetBrokerRuntimeInfo, ext{"extended": true}).Body; !strings.Contains(string(info), protocol.DivergedKey) {
		t.Errorf("the runtime information does not say so: %s", info)
	}
	empty.stop()
	slave.success(protocol.UpdateBrokerConfig, nil, text("brokerRole=ASYNC_MASTER\n")...)
	slave.until("the slave is the master", parts.Role.Leads)
	for _, offset := range []int64{25, 100} {
		if a := pull(offset); a.Code != protocol.PullOffsetMoved || a.ext("nextBeginOffset") != "10" {
			t.Errorf("a pull at %d: code %d, next offset %s", offset, a.Code, a.ext("nextBeginOffset"))
		}
	}
}
