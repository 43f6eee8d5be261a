// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package conformance

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// The source has compacted messages that have left its log, and a record that exceeds the usual frame.
func TestMirrorOfCompactedTopicAndLargeRecord(t *testing.T) {
	rig.Long(t)
	t.Setenv("JDK_JAVA_OPTIONS", "-Dcom.rocketmq.remoting.frameMaxLength=33554432")
	m := mirrorMove{source: rig.StartJavaMaster(t, "5", 0, mirroredSettings("mappedFileSizeCommitLog=25165824", "maxMessageSize=20971520")...), brokers: 1}
	m.createTopics(t)
	const topic = "Prices"
	rig.Goddard(t, "topic", "create", topic, "-n", m.source.NameServer, "--queues", fmt.Sprint(mirroredQueues), "--attribute", "cleanup.policy=COMPACTION")
	sent := 0
	send := func(s rig.Server, queue string) (offset string) {
		sent++
		fields := sendFields(topic, 0, fmt.Sprintf("KEYS\x01key%d\x02", sent))
		fields["e"] = queue
		return call(t, s, int(protocol.SendMessageV2), fields, fmt.Sprint("value", sent)).ExtFields["queueOffset"]
	}
	java := m.master(t)
	for range 40 {
		send(java, "0")
		send(java, "1")
	}
	for range 2 { // the second record begins a log file
		call(t, java, int(protocol.SendMessageV2), sendFields(variedTopic, 0, ""), strings.Repeat("x", 17<<20))
	}
	send(java, "0") // queue 1 has nothing in that file, and queue 3 is empty
	send(java, "2")
	within(t, "the messages are readable", func() bool { return len(storedMessages(t, java, topic)) == sent })
	first := filepath.Join(m.source.Store(0), "commitlog", "00000000000000000000")
	within(t, "the first log file expires", func() bool {
		ask(t, java.Broker(), protocol.DeleteExpiredCommitLog)
		return os.IsNotExist(os.Chtimes(first, time.Time{}, time.Now().AddDate(0, -1, 0)))
	})
	want := storedMessages(t, java, topic)

	mirror := rig.StartMirror(t, m.source.NameServer)
	m.awaitCopy(t, mirror)
	// The source has lost a log file within a minute, so its disk can seem too small for the retention time.
	m.promote(t, mirror, "--accept-loss", "small-disk")
	goddard := serverAt{nameServer: mirror.NameServer, broker: mirror.Broker}
	if got := storedMessages(t, goddard, topic); len(got) != sent || !reflect.DeepEqual(got, want) {
		t.Errorf("of %d messages, the mirror has\n%v\nwant\n%v", sent, got, want)
	}
	for queue, want := range []string{"41", "40", "1", "0"} {
		if got := send(goddard, fmt.Sprint(queue)); got != want {
			t.Errorf("queue %d continues at offset %s, want %s", queue, got, want)
		}
	}
}
