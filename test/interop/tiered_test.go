// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// tieredServer is a server with the topic orders, whose first messages are only in the tiered store.
type tieredServer struct {
	nameServer, grpc string
	ids              []string  // of the messages, by offset
	beforeSecond     time.Time // after the first message was stored
}

const tieredMessages = 300

func (s *tieredServer) NameServer() string { return s.nameServer }

func (s *tieredServer) goddard(t *testing.T, line string) string {
	t.Helper()
	return rig.Goddard(t, append(strings.Fields(line), "-n", s.nameServer)...)
}

func startTieredServer(t *testing.T) *tieredServer {
	t.Helper()
	s, data := &tieredServer{}, t.TempDir()
	flags := []string{"--data", data}
	for _, setting := range []string{"tieredStoreURL=file://" + t.TempDir(), "tieredUploadDelay=200", "mappedFileSizeCommitLog=65536",
		"cleanResourceInterval=100", "deleteCommitLogFilesInterval=0"} {
		flags = append(flags, "--set", setting)
	}
	s.nameServer, s.grpc = rig.StartSingle(t, flags...)
	s.goddard(t, "topic create orders -q 1 -a tiered.local.time=0")
	p, err := client.NewProducer(client.NameServers(s.nameServer))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	for i := range tieredMessages {
		m := &client.Message{Topic: "orders", Keys: []string{"order" + strconv.Itoa(i)}, Body: fmt.Appendf(nil, "p:%d", i),
			Properties: map[string]string{"padding": strings.Repeat("x", 1000)}}
		if i == 1 {
			m.Tag = "go" // for grpchello
			first := time.Now().UnixMilli()
			eventually(t, time.Minute, func() string { return "the millisecond of the first message has passed" }, func() bool {
				return time.Now().UnixMilli() > first
			})
			s.beforeSecond = time.Now()
		}
		sent, err := p.Send(t.Context(), m)
		if err != nil {
			t.Fatal(err)
		}
		s.ids = append(s.ids, sent.ID)
	}
	eventually(t, time.Minute, func() string { return "the first log files are removed" }, func() bool {
		files, err := os.ReadDir(filepath.Join(data, "store", "commitlog"))
		return err == nil && len(files) > 0 && files[0].Name() > fmt.Sprintf("%020d", 200_000)
	})
	return s
}

func TestOfficialClientsReadTheTieredStore(t *testing.T) {
	t.Parallel()
	s := startTieredServer(t)
	for i, name := range []string{javaV5, javaV4, goV2} {
		t.Run(name, func(t *testing.T) {
			l := newLedger()
			startPeer(t, s, l, name, "worker", "orders", "Readers"+strconv.Itoa(i), "concurrent", "none", 16).awaitReady()
			eventually(t, 3*time.Minute, func() string { return fmt.Sprintf("all messages are delivered, not %d", l.distinct()) }, func() bool {
				return l.distinct() == tieredMessages
			})
		})
	}
	t.Run("mqadmin", func(t *testing.T) {
		a := &mqadmin{t: t, jvm: startJVM(t, "v5", s.nameServer, "admin")}
		for _, query := range []string{"queryMsgByKey -k order1", "queryMsgByUniqueKey -i " + s.ids[1]} {
			if out := a.raw(query + " -t orders -n " + s.nameServer); !strings.Contains(out, s.ids[1]) {
				t.Errorf("%s does not find %s:\n%s", query, s.ids[1], out)
			}
		}
		s.goddard(t, "group create Reset")
		s.goddard(t, "offset reset Reset orders --to latest --yes")
		out := a.raw(fmt.Sprintf("resetOffsetByTime -g Reset -t orders -s %d -n %s", s.beforeSecond.UnixMilli(), s.nameServer))
		if state := s.goddard(t, "group describe Reset"); !strings.Contains(state, fmt.Sprintf(" %d messages behind", tieredMessages-1)) {
			t.Errorf("the group is not at the second message:\n%s\n%s", out, state)
		}
	})
	t.Run("gRPC", func(t *testing.T) {
		program := filepath.Join(t.TempDir(), "grpchello")
		runInExample(t, "grpchello", nil, "go", "build", "-o", program, ".")
		s.goddard(t, "group create hello-go")
		s.goddard(t, "offset reset hello-go orders --to beginning")
		out := runInExample(t, ".", []string{"HOME=" + t.TempDir()}, program, s.grpc)
		if !regexp.MustCompile(`(?m)^received \w+ p:1$`).MatchString(out) {
			t.Errorf("the second message is not received:\n%s", out)
		}
	})
}
