// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package conformance

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// Goddard has moved waiting messages to the end of the log. A Java broker that opens the store delivers each once, also if the stop came
// before the old log file was removed.
func TestJavaDeliversMovedMessagesOnce(t *testing.T) {
	rig.Long(t)
	set := []string{"transactionTimeOut=8000", "transactionCheckInterval=5000", "mappedFileSizeCommitLog=1048576", "maxMessageSize=262144",
		"recallMessageEnable=true", "cleanResourceInterval=1000", "holdUnreadMessages=false", "refuseLossyChanges=false"}
	for _, oldFile := range []string{"removed", "kept"} {
		t.Run(oldFile, func(t *testing.T) {
			must := func(err error) {
				if t.Helper(); err != nil {
					t.Fatal(err)
				}
			}
			java := rig.StartJava(t, set...)
			java.KillBroker()
			goddard := rig.StartGoddard(t, set...)
			m := newMovingMessages(t)
			m.sendWaiting(t, goddard)
			first, link := filepath.Join(goddard.Store(), "commitlog", strings.Repeat("0", 20)), filepath.Join(t.TempDir(), "first")
			must(os.Link(first, link))
			for range 6 { // fills the first file
				sendRaw(t, goddard, "Filler", strings.Repeat("x", 200_000), "")
			}
			call(t, goddard, 25, nil, "fileReservedTime=0\ntransactionCheckInterval=3600000")
			call(t, goddard, 329, nil)
			eventually(t, "the removal of the first log file", func() bool { _, err := os.Stat(first); return errors.Is(err, fs.ErrNotExist) })
			if early := m.delivered(t, goddard); len(early) > 0 {
				t.Fatalf("delivered before the Java broker has the store: %v", early)
			}
			must(goddard.StopBroker())
			if oldFile == "kept" {
				must(os.Rename(link, first))
			}
			must(os.RemoveAll(java.Store()))
			must(os.Rename(goddard.Store(), java.Store()))
			must(java.StartBroker())
			m.check(t, java)
		})
	}
}

// sendWaiting sends timed, cancelled, delayed and half messages. The message "last" is due after any duplicate of the others.
func (m *movingMessages) sendWaiting(t *testing.T, s rig.Server) {
	t.Helper()
	rig.Goddard(t, "topic", "create", exchangeTopic, "Filler", "-n", s.NameServer(), "--queues", "1")
	send := func(body string, delay time.Duration, property string) rig.Header {
		m.due[body], m.want[body] = time.Now().Add(delay), 1
		return sendRaw(t, s, exchangeTopic, body, "UNIQ_KEY\x01"+body+"\x02"+property+"\x02")
	}
	p := m.producer(t, s)
	defer func() { _ = p.Shutdown() }()
	for i := range perKind {
		send(fmt.Sprint("timed-", i), time.Minute, "TIMER_DELAY_SEC\x0160")
		send(fmt.Sprint("delayed-", i), time.Minute, "DELAY\x015")
		cancelled := fmt.Sprint("cancelled-", i)
		h := send(cancelled, time.Minute, "TIMER_DELAY_SEC\x0160")
		call(t, s, 370, map[string]string{"producerGroup": "timed", "topic": exchangeTopic, "recallHandle": h.ExtFields["recallHandle"]})
		m.want[cancelled] = 0
		for kind, delivered := range map[string]int{"later-commit-": 1, "later-rollback-": 0} {
			body := fmt.Sprint(kind, i)
			m.want[body] = delivered
			if _, err := p.SendMessageInTransaction(t.Context(), primitive.NewMessage(exchangeTopic, []byte(body))); err != nil {
				t.Fatal(err)
			}
		}
	}
	send("last", 65*time.Second, "TIMER_DELAY_SEC\x0165")
}

func sendRaw(t *testing.T, s rig.Server, topic, body, properties string) rig.Header {
	t.Helper()
	return call(t, s, 310, map[string]string{"a": "timed", "b": topic, "c": "TBW102", "d": "4", "e": "0", "f": "0",
		"g": fmt.Sprint(time.Now().UnixMilli()), "h": "0", "i": properties, "j": "0", "k": "false", "m": "false"}, body)
}
