// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"io"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// hasFormat checks the format of the broker's directory on disk.
func (r *running) hasFormat(want int) {
	r.Helper()
	if got, err := dataformat.Read(vfs.OS, r.cfg.Store.Root); got != want || err != nil {
		r.Fatalf("the directory has format %d, want %d: %v", got, want, err)
	}
}

// refusesFormat waits until a gate refuses the format of POP with a text.
func (r *running) refusesFormat(gate *dataformat.Gate, text string) {
	r.Helper()
	r.until("a refusal with "+text, func() bool {
		err := gate.Require(dataformat.Reversible)
		if err == nil {
			r.Fatal("the format has risen")
		}
		return strings.Contains(err.Error(), text)
	})
}

// connectAsOlder connects to the replication port of a master and sends what an older slave does first.
func (r *running) connectAsOlder(addr string, first []byte) net.Conn {
	r.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { _ = conn.Close() })
	if _, err := conn.Write(first); err != nil {
		r.Fatal(err)
	}
	return conn
}

// refusesOlder checks that an older slave gets no byte.
func (r *running) refusesOlder(addr string, first []byte) {
	r.Helper()
	conn := r.connectAsOlder(addr, first)
	_ = conn.SetReadDeadline(time.Now().Add(testTimeout))
	if got, err := io.ReadAll(conn); len(got) > 0 || err != nil {
		r.Errorf("an older slave has received %d bytes: %v", len(got), err)
	}
	r.until("the reason is logged", func() bool { return strings.Contains(r.log.String(), "the group uses data format 4") })
}

func TestFormatOfASingleBroker(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.send(r.topic(), "a", nil)
	r.stop()
	r = startWith(t, r.cfg)
	r.hasFormat(dataformat.Base)
	if err := r.Probe().Format.Require(dataformat.Reversible); err != nil {
		t.Fatal(err)
	}
	r.hasFormat(dataformat.Reversible)
}

func TestFormatOfAMasterWithSlaves(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	topic, port, report := master.topic(), master.slaves.Addr().String(), make([]byte, 8)
	master.send(topic, "a", nil)
	older := master.connectAsOlder(port, report)
	master.until("the older slave is connected", func() bool { return strings.Contains(master.log.String(), "slave connected") })
	master.refusesFormat(master.Probe().Format, "upgrade the broker on 127.0.0.1")
	_ = older.Close()
	master.refusesFormat(master.Probe().Format, "upgrade and start the broker on 127.0.0.1")

	slave := startSlave(t, master)
	slave.copied(master)
	master.until("the format rises", func() bool { return master.Probe().Format.Require(dataformat.Reversible) == nil })
	master.send(topic, "b", nil)
	slave.copied(master)
	slave.hasFormat(dataformat.Base) // it has no record of the new kind yet
	master.refusesOlder(port, report)

	late := startSlave(t, master, func(c *broker.Config) { c.Identity.ID = 2 })
	late.copied(master)
	late.hasFormat(dataformat.Reversible) // because of the tables

	master.Probe().State.Term().Write(statelog.Journals, []byte("{}"))
	master.send(topic, "c", nil)
	slave.copied(master)
	slave.hasFormat(dataformat.Reversible)
}

func TestFormatOfAGroupWithControllers(t *testing.T) {
	t.Parallel()
	var other atomic.Int64     // the format of a third broker, as the controller reports it
	var heartbeats atomic.Bool // one has reported the higher stored format
	c := startController(t, func(x *remoting.Exchange) bool {
		fields := x.Request.Fields
		switch x.Request.Code {
		case protocol.ControllerRegisterBroker, protocol.BrokerHeartbeat:
			if got := fields.Text(protocol.FormatKey); got != strconv.Itoa(dataformat.Current) {
				t.Errorf("%s reports format %q", protocol.CodeName(x.Request.Code), got)
			}
			heartbeats.CompareAndSwap(false, fields.Text(protocol.StoredFormatKey) == "4")
		case protocol.ControllerGetSyncStateData:
			x.ReplyTo().Send(&remoting.Command{Body: javajson.Marshal(&protocol.SyncStateData{Groups: map[string]protocol.GroupSyncState{"broker-a": {
				NotInSync: []protocol.ReplicaState{{BrokerAddr: "third:1", Format: int(other.Load())}},
			}}}, javajson.Standard)})
			return true
		}
		return false
	})
	g := &replicaGroup{testController: c, topic: "T"}
	master := startReplica(t, c, testConfig(t))
	startReplica(t, c, testConfig(t))
	g.elect(master.id)
	master.until("both are in sync", func() bool { return g.create(master) && len(g.members()) == 2 })
	b := master.server.Broker()
	master.refusesFormat(b.Probe().Format, "start third:1 or remove it")
	other.Store(dataformat.Base)
	master.refusesFormat(b.Probe().Format, "upgrade third:1")
	other.Store(dataformat.V10)
	master.until("the format rises", func() bool { return b.Probe().Format.Require(dataformat.Reversible) == nil })
	master.until("the controller learns it", heartbeats.Load)
	hello := []byte{0, 0, 0, 1, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 9} // of a Java broker that wants only the last file
	master.refusesOlder(b.Config().Identity.Registered().HAAddr, hello)
}
