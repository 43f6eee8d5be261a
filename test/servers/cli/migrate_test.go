// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// readOnlyBroker has the bodies of its responses by request code, and fails the test for a change. Like RocketMQ 4 after its start, it
// fails the first request for its statistics. Like 5.5, it returns topics only in numbered parts.
type readOnlyBroker struct {
	t       *testing.T
	bodies  map[int32]string
	started atomic.Bool
}

func (b *readOnlyBroker) ServeCommand(x *remoting.Exchange) {
	body, known := b.bodies[x.Request.Code]
	resp := &remoting.Command{Body: []byte(body)}
	if x.Request.Code == protocol.GetMinOffset {
		resp.Fields.Add("offset", "500")
	}
	if code := x.Request.Code; code == protocol.UpdateBrokerConfig || code == protocol.ActAsMaster {
		b.t.Errorf("the broker got %s", protocol.CodeName(code))
	}
	if !known {
		resp.Code = protocol.RequestCodeNotSupported
	} else if x.Request.Code == protocol.GetBrokerRuntimeInfo && !b.started.Swap(true) ||
		x.Request.Code == protocol.GetAllTopicConfig && x.Request.Fields.Text("topicSeq") == "" {
		resp = &remoting.Command{Code: protocol.SystemError, Remark: "java.lang.NullPointerException"}
	}
	x.ReplyTo().Send(resp)
}

func startReadOnly(t *testing.T, bodies map[int32]string) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := remoting.NewServer(&readOnlyBroker{t: t, bodies: bodies}, remoting.DefaultConfig())
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return l.Addr().String()
}

// expectOutput runs a command, and checks its exit code and parts of what it prints.
func expectOutput(t *testing.T, line string, wantCode int, want ...string) {
	t.Helper()
	code, out, errOut := runProgram(t, nil, strings.Fields(line)...)
	for _, part := range want {
		if code != wantCode || !strings.Contains(out+errOut, part) {
			t.Errorf("%s: exit code %d, want %d and %q in:\n%s%s", line, code, wantCode, part, out, errOut)
		}
	}
}

func TestJavaStoreThatWouldLoseSomethingIsRefused(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if err := os.MkdirAll(filepath.Join(root, "kvStore", "CURRENT"), 0o700); err != nil {
		t.Fatal(err)
	}
	flags := " --data " + t.TempDir() + " --set storePathRootDir=" + root + " --broker-listen 127.0.0.1:0 --http-listen= -n " + startReadOnly(t, nil)
	for _, line := range []string{"broker", "doctor --role broker"} { // the refused start must not make the store look used
		expectOutput(t, line+flags, 1, "mqadmin exportPopRecord", "move kvStore out of the store")
	}
}
