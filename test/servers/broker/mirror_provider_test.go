// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// An election can still remove a message that the replica lacks. A mirror with that message would have another history than its source.
func TestMirrorGetsOnlyConfirmedMessages(t *testing.T) {
	t.Parallel()
	g, hang, release := startHanging(t, syncFlush)
	master := g.replicas[0]
	g.accepts(master, "replicated")
	g.hold(true)
	hang()
	defer release()
	send := &remoting.Command{Code: protocol.SendMessageV2, Fields: sendExt(g.topic, nil).fields(), Body: []byte("unconfirmed")}
	master.noError(master.client.Oneway(t.Context(), master.addr, send))
	at := 0
	master.until("the message is in the log", func() bool {
		s := master.server.Broker().Probe().Store
		_, end := s.LogRange()
		log, _ := s.ReadLog(nil, 0, int(end))
		at = bytes.Index(log, []byte("unconfirmed"))
		return at >= 0
	})
	var h protocol.ReadForMirrorResponse
	master.noError(header.Decode(master.success(protocol.ReadForMirror, ext{"part": protocol.MirrorRange}).Fields, &h))
	log := master.success(protocol.ReadForMirror, ext{"part": protocol.MirrorLog, "offset": 0, "size": h.Written}).Body
	if h.Confirmed > int64(at) || len(log) > at || !bytes.Contains(log, []byte("replicated")) {
		t.Errorf("the unconfirmed message is at %d; a mirror is told %d, and gets %d bytes", at, h.Confirmed, len(log))
	}
}

func TestMirrorFromBeforeThePreviousReleaseIsRefused(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.success(protocol.ReadForMirror, ext{"part": protocol.MirrorRange, protocol.FormatKey: dataformat.V10})
	a := r.call(protocol.ReadForMirror, ext{"part": protocol.MirrorRange, protocol.FormatKey: dataformat.Full})
	if a.Code == protocol.Success || !strings.Contains(a.Remark, "upgrade the cluster to 1.5.0 first") {
		t.Errorf("got %s %q", protocol.ResponseName(a.Code), a.Remark)
	}
}

func TestMirrorGetsNoSecretKeysWithoutARight(t *testing.T) {
	t.Parallel()
	shared := metadata.InMemory()
	r := startWith(t, testConfig(t), func(d *broker.Deps) { d.Metadata = shared })
	r.success(protocol.ReadForMirror, ext{"part": protocol.MirrorMetadata})
	_, err := shared.Change(t.Context(), metadata.Put(auth.Users, "u", auth.User{Name: "u", Keys: []auth.Key{{Secret: "of-the-test"}}}))
	r.noError(err)
	if a := r.call(protocol.ReadForMirror, ext{"part": protocol.MirrorMetadata}); a.Code != protocol.NoPermission {
		t.Errorf("code %d: %s", a.Code, a.Body)
	}
}
