// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin_test

import (
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type fakeServer func(*remoting.Exchange)

func (f fakeServer) ServeCommand(x *remoting.Exchange) { f(x) }

// A deletion that needs the controllers begins during an election. Without a decision and without an error, the caller
// would delete at the new master alone, and miss the broker groups that do not run.
func TestRequiredDecisionWaitsForAMaster(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		refusals int64
		decided  bool
	}{
		"a master is elected":  {3, true},
		"no master is elected": {1000, false},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			var asked atomic.Int64
			server := remoting.NewServer(fakeServer(func(x *remoting.Exchange) {
				resp := new(remoting.Command)
				switch {
				case x.Request.Code != protocol.DeleteTopicInBroker: // as the name server
					resp.Body = []byte("{}")
					resp.Fields.Add(protocol.SharedField, "true")
				case asked.Add(1) <= row.refusals:
					resp.Code = protocol.ServiceNotAvailable
				default:
					resp.Fields.Add("goddardDecided", "position")
				}
				x.ReplyTo().Send(resp)
			}), remoting.DefaultConfig())
			l := testport.Listen(t)
			go func() { _ = server.Serve(l) }()
			defer server.Close()
			a := open(t, l.Addr().String())
			if _, err := a.Clusters(t.Context()); err != nil {
				t.Fatal(err)
			}

			brokers := []admin.Broker{{Name: "broker-a", Addr: l.Addr().String()}}
			d, err := a.Decide(t.Context(), brokers, true, true, &remoting.Command{Code: protocol.DeleteTopicInBroker})
			if (d.Position != "") != row.decided || (err == nil) != row.decided {
				t.Errorf("the decision is %q, and the error is %v", d.Position, err)
			}
		})
	}
}
