// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"bytes"
	"net/netip"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// bodyInFile is a remoting.FileBody, in which a broker leaves the messages of a large pull.
type bodyInFile []byte

func (f bodyInFile) Len() int           { return len(f) }
func (f bodyInFile) SendTo(uintptr) int { return 0 }
func (f bodyInFile) ReadEnd(b []byte) error {
	copy(b, f[len(f)-len(b):])
	return nil
}

func TestEditorsLeaveTheBrokersResponseUnchanged(t *testing.T) {
	t.Parallel()
	inner, outer := netip.MustParseAddrPort("[2001:db8::1]:10911"), netip.MustParseAddrPort("10.8.0.1:9880")
	listener := new(Listener)
	listener.advertised.Store(listener.newAdvertisement(outer.String(), true))
	l := &link{session: &session{port: &port{server: New(nil, Deps{}), listener: listener}, conn: new(remoting.Conn)}}

	records := func(host netip.AddrPort) (body []byte) {
		for _, text := range []string{"first", "second"} {
			body = message.AppendRecord(body, &message.Record{StoreHost: host, Topic: []byte("T"), Body: []byte(text)})
		}
		return append(body, "damaged rest"...)
	}
	stored := records(inner)
	for name, resp := range map[string]*remoting.Command{"memory": {Body: stored}, "a file": {File: bodyInFile(stored)}} {
		edited, release := recordEditor{l}.Edit(resp)
		if edited.File != nil || !bytes.Equal(edited.Body, records(outer)) || !bytes.Equal(stored, records(inner)) {
			t.Errorf("a body in %s: got %q from %q", name, edited.Body, stored)
		}
		release()
	}

	batch := func(host netip.AddrPort) string { return message.OffsetID(host, 1) + "," + message.OffsetID(host, 2) }
	sent := &protocol.SendResponse{MessageID: []byte(batch(inner))}
	edited, release := idEditor{l}.Edit(&remoting.Command{Header: sent})
	defer release()
	got := edited.Header.(*protocol.SendResponse).MessageID
	if string(got) != batch(outer) || string(sent.MessageID) != batch(inner) {
		t.Errorf("a batch: got %s from %s", got, sent.MessageID)
	}
}
