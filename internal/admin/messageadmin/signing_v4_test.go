// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// verifying checks the signatures of key queries as a broker does that leaves a field out, and finds no message.
type verifying struct {
	unsigned string
	queries  *atomic.Int32
}

func (v *verifying) ServeCommand(x *remoting.Exchange) {
	v.queries.Add(1)
	fields := x.Request.Fields
	covered := slices.DeleteFunc(slices.Clone(fields), func(f header.Field) bool { return string(f.Key) == v.unsigned })
	if fields.Text(protocol.UniqueKeyQuery) != "true" || fields.Text(protocol.FieldSignature) != protocol.Signature("right", covered, x.Request.Body) {
		x.ReplyTo().Send(&remoting.Command{Code: protocol.SystemError, Remark: "org.apache.rocketmq.acl.common.AclException: Check signature failed for accessKey=ak"})
		return
	}
	x.ReplyTo().Send(&remoting.Command{Code: protocol.QueryNotFound})
}

func TestKeyQueryWithTheSignatureOfRocketMQ4(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name, unsigned, secret string
		queries                int32
		fails                  bool
	}{
		{"RocketMQ 5", "", "right", 1, false},
		{"RocketMQ 4", protocol.UniqueKeyQuery, "right", 2, false},
		{"wrong key", protocol.UniqueKeyQuery, "wrong", 2, true},
	} {
		var queries atomic.Int32
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		s, addr := remoting.NewServer(&verifying{row.unsigned, &queries}, remoting.DefaultConfig()), l.Addr().String()
		go func() { _ = s.Serve(l) }()
		t.Cleanup(func() { _ = s.Close() })
		a, err := admin.New(admin.Config{NameServers: []string{addr}, Credentials: signing.Credentials{AccessKey: "ak", SecretKey: row.secret}})
		if err != nil {
			t.Fatal(err)
		}
		_, err = byKeyAt(t.Context(), a, admin.Broker{Addr: addr}, &KeyQuery{Topic: "T", Key: "0123", Unique: true})
		if _ = a.Close(); (err != nil) != row.fails || queries.Load() != row.queries {
			t.Errorf("%s: %d queries, %v", row.name, queries.Load(), err)
		}
	}
}
