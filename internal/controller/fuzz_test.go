// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"log/slog"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var discard = slog.New(slog.DiscardHandler)

// nothing is a machine without state, a sender and an observer.
type nothing struct{}

func (nothing) restore([]byte) error                                { return nil }
func (nothing) apply([]byte) error                                  { return nil }
func (nothing) applyNodes([]*raftpb.ConfChangeSingle, []byte) error { return nil }
func (nothing) check(content, []byte) error                         { return nil }
func (nothing) encode() ([]byte, error)                             { return []byte("{}"), nil }
func (nothing) leads(uint64, bool)                                  {}
func (nothing) tick(time.Time)                                      {}
func (nothing) send(*raftpb.Message)                                {}

// FuzzAlter checks that a request to change the in-sync set, whatever it contains, never puts a broker into the set that is not
// registered, and never removes the master.
func FuzzAlter(f *testing.F) {
	f.Add("g", int64(1), int32(1), `{"syncStateSet":[1,2],"syncStateSetEpoch":1,"registrations":{"2":1}}`)
	f.Add("g", int64(1), int32(1), `{"syncStateSet":[1,1,9],"syncStateSetEpoch":1}`)
	f.Add("g", int64(2), int32(0), `{"syncStateSet":null}`)
	f.Fuzz(func(t *testing.T, group string, master int64, epoch int32, body string) {
		s := &State{}
		for _, instance := range []string{"a", "b"} {
			if r := s.Apply(Event{Register: &Register{Group: "g", Addr: "h:1", Instance: instance}}); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		if r := s.Apply(Event{Elect: &Elect{Group: "g", Master: 1}}); r.Err != nil {
			t.Fatal(r.Err)
		}
		x := &remoting.Exchange{Request: remoting.Command{Body: []byte(body)}}
		x.Request.Fields.Add("brokerName", group)
		var q protocol.AlterSyncStateSetRequest
		var set protocol.SyncStateSet
		_ = header.Decode(x.Request.Fields, &q)
		if javajson.UnmarshalUntrusted(x.Request.Body, &set) != nil {
			return
		}
		s.Apply(Event{Alter: &Alter{Group: group, Master: master, Epoch: epoch, InSync: set.Members, SetEpoch: set.Epoch, Registrations: set.Registrations}})
		g := s.Group("g")
		if !g.IsInSync(1) || len(g.InSync) > 2 || len(g.InSync) == 2 && !g.IsInSync(2) {
			t.Errorf("in-sync set %v", g.InSync)
		}
	})
}
