// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// scriptedServer has fixed responses by request code, and records the changes of its settings. 'broker promote' needs a Java master,
// which these tests do not have.
type scriptedServer struct {
	addr   string
	bodies map[int32]string

	mu      sync.Mutex
	changes []string
}

func startScripted(t *testing.T, bodies map[int32]string) *scriptedServer {
	l := testport.Listen(t)
	s := &scriptedServer{addr: l.Addr().String(), bodies: bodies}
	server := remoting.NewServer(s, remoting.DefaultConfig())
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return s
}

func (s *scriptedServer) ServeCommand(x *remoting.Exchange) {
	s.mu.Lock()
	body, known := s.bodies[x.Request.Code]
	resp := &remoting.Command{Body: []byte(body)}
	switch {
	case x.Request.Code == protocol.UpdateBrokerConfig:
		s.changes = append(s.changes, strings.Fields(string(x.Request.Body))...)
	case x.Request.Code == protocol.GetBrokerConfig: // the last line of a key applies
		resp.Body = []byte(body + "\n" + strings.Join(s.changes, "\n"))
	case !known:
		resp.Code = protocol.RequestCodeNotSupported
	}
	s.mu.Unlock()
	x.ReplyTo().Send(resp)
}

// valuesOf returns the values that a setting was given, in order, without direct repetitions.
func (s *scriptedServer) valuesOf(key string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var values []string
	for _, line := range s.changes {
		if value, ok := strings.CutPrefix(line, key+"="); ok {
			values = append(values, value)
		}
	}
	return strings.Join(slices.Compact(values), " ")
}

func TestBrokerPromoteRefusesIncompleteCopy(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, lack, flags, want string
		promoted                bool
	}{
		{"complete", "", "", "it is the master now", true},
		{"lacks messages", protocol.LackQueues, "", "cannot take over: the reason. If that is intended, add --accept-loss queues", false},
		{"the loss is accepted", protocol.LackQueues, "--accept-loss queues", "differs from its master: the reason", true},
		{"another loss is accepted", protocol.LackSettings, "--accept-loss queues", "add --accept-loss settings", false},
		{"a full disk cannot be accepted", protocol.LackDisk, "--accept-loss queues,settings", "cannot take over: the reason;", false},
	} {
		virtual.Run(t, c.name, func(t *testing.T) {
			const info = `{"table":{"commitLogMinOffset":"0","commitLogMaxOffset":"4096","brokerVersionDesc":"V5_5_0","brokerActive":"true"}}`
			lacks := "[]"
			if c.lack != "" {
				lacks = fmt.Sprintf(`[{"kind":%q,"text":"the reason"}]`, c.lack)
			}
			master := startScripted(t, map[int32]string{
				protocol.GetBrokerConfig: "brokerRole=SYNC_MASTER\nbrokerId=0\nbrokerPermission=6", protocol.GetBrokerRuntimeInfo: info,
				protocol.GetAllTopicConfig: "{}", protocol.GetAllSubscriptionGroupConfig: "{}",
			})
			slave := startScripted(t, map[int32]string{
				protocol.GetBrokerConfig: "brokerRole=SLAVE\nhaBindAddress=", protocol.GetBrokerRuntimeInfo: info,
				protocol.ActAsMaster: "", protocol.CheckTakeover: lacks,
			})
			nameServer := startScripted(t, map[int32]string{protocol.GetBrokerClusterInfo: fmt.Sprintf(
				`{"clusterAddrTable":{"c":["a"]},"brokerAddrTable":{"a":{"cluster":"c","brokerName":"a","brokerAddrs":{0:%q,1:%q}}}}`, master.addr, slave.addr)})

			r := run(t, "", strings.Fields("broker promote a --settle 0 -n "+nameServer.addr+" "+c.flags)...)
			if (r.code == 0) != c.promoted || !strings.Contains(r.out+r.err, c.want) {
				t.Errorf("exit code %d, want %q in:\n%s%s", r.code, c.want, r.out, r.err)
			}
			want := []string{"SYNC_MASTER", "2 0", ""} // the master never stops accepting messages, and gets its id back
			if c.promoted {
				want = []string{"SLAVE", "2", "ASYNC_MASTER"}
			}
			if got := []string{master.valuesOf("brokerRole"), master.valuesOf("brokerId"), slave.valuesOf("brokerRole")}; !slices.Equal(got, want) {
				t.Errorf("the master's roles and ids, and the slave's roles were set to %q, want %q", got, want)
			}
		})
	}
}

func TestForcePromotesIncompleteMirror(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		source := start(t, setup{command: "server", set: []string{"mappedFileSizeCommitLog=8388608", "enablePropertyFilter=true"}})
		source.awaitOutput(true, "", "topic", "create", "orders")
		standby := prepareStandby(t, source, "--set", "enablePropertyFilter=false")
		standby.startReady()
		standby.awaitOutput(false, "--accept-loss settings", "mirror", "promote", "--settle", "0", "--yes")
		source.kill()
		standby.awaitOutput(true, "", "mirror", "promote", "--force", "--yes")
		standby.awaitOutput(true, "", "produce", "orders", "after the promotion")
	})
}
