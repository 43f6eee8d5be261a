// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// nextLeader is a controller that first names a leader that does not run, and then itself.
type nextLeader struct {
	addr  string
	asked atomic.Int32
}

func (s *nextLeader) ServeCommand(x *remoting.Exchange) {
	m := protocol.ControllerMetadata{Group: "C", Peers: "1:127.0.0.1:1;2:" + s.addr + ";", LeaderID: "2", LeaderAddr: s.addr}
	if x.Request.Code == protocol.ControllerGetMetadataInfo && s.asked.Add(1) == 1 {
		m.LeaderID, m.LeaderAddr = "1", "127.0.0.1:1"
	}
	x.ReplyTo().Send(&remoting.Command{Header: header.Of(&m)})
}

func TestLeaderIsElectedDuringDescribe(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	server := remoting.NewServer(&nextLeader{addr: addr}, remoting.DefaultConfig())
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	defer func() {
		_ = server.Close()
		<-served
	}()
	a, err := admin.New(admin.Config{NameServers: []string{addr}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	line := controllersLine(t.Context(), a)
	if !strings.Contains(line, "127.0.0.1:1 (does not respond)") || !strings.Contains(line, addr+" (leader)") {
		t.Errorf("got %q, want %s as the leader", line, addr)
	}
}

func TestSavingsLine(t *testing.T) {
	t.Parallel()
	saving := func(saved, files string) clusteradmin.NodeInfo {
		return clusteradmin.NodeInfo{Table: map[string]string{
			protocol.PlainBytesKey: "4096", protocol.SavedBytesKey: saved, protocol.CompressedFilesKey: files,
		}}
	}
	older := clusteradmin.NodeInfo{Table: map[string]string{"commitLogMaxOffset": "4096"}}
	if line := savingsLine([]clusteradmin.NodeInfo{older, saving("0", "0"), {}}); line != "" || nodeLineOf(&older, nil).Compression != nil {
		t.Errorf("without compressed files, the line is %q", line)
	}
	if line := savingsLine([]clusteradmin.NodeInfo{saving("1024", "0")}); line != "Compression:  saves 1.0 KiB of 4.0 KiB (25%), all in segments\n" {
		t.Errorf("with only compressed segments, the line is %q", line)
	}
	const want = "Compression:  saves 4.0 KiB of 8.0 KiB (50%); 3 compressed log files\n"
	if line := savingsLine([]clusteradmin.NodeInfo{saving("3072", "2"), older, saving("1024", "1")}); line != want {
		t.Errorf("got %q, want %q", line, want)
	}
}

func TestFormatsLine(t *testing.T) {
	t.Parallel()
	node := func(addr string, table map[string]string) (n clusteradmin.NodeInfo) {
		n.Addr, n.Table = addr, table
		return n
	}
	current := node("new:1", map[string]string{protocol.FormatKey: "3", protocol.StoredFormatKey: "2"})
	for _, row := range []struct {
		other  clusteradmin.NodeInfo
		lowest int
		line   string
	}{
		{current, 3, "all brokers understand 3"},
		{node("old:1", map[string]string{}), 2, "only 2 is understood by old:1"},
		{node("away:1", nil), 0, "unknown for away:1"},
	} {
		if lowest, line := formatsLine([]clusteradmin.NodeInfo{current, row.other}); lowest != row.lowest || line != "Data format:  2 in use; "+row.line+"\n" {
			t.Errorf("with %s: %d, %q", row.other.Addr, lowest, line)
		}
	}
}
