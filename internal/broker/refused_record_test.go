// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The log of an idle broker refuses the second of two changes of a topic. After a crash, the record of the first change
// must not undo the second.
func TestChangeThatTheLogRefusedSurvivesACrash(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		disk := faultfs.NewDisk()
		r := startWith(t, testConfig(t), func(d *Deps) { d.FS = disk })
		r.noError(r.state.StartRecording())
		setQueues := func(n int) bool {
			return r.call(protocol.UpdateAndCreateTopic, ext{
				"topic": "T", "defaultTopic": protocol.TopicDefault, "readQueueNums": n, "writeQueueNums": n, "perm": 6,
				"topicFilterType": "SINGLE_TAG", "topicSysFlag": 0, "order": false,
			}).Code == protocol.Success
		}
		time.Sleep(time.Minute) // until the broker has nothing left to save
		if !setQueues(1) {
			t.Fatal("the topic was not created")
		}
		disk.Fill(1<<40, 99)
		time.Sleep(time.Minute)
		if setQueues(2) {
			t.Fatal("the log has accepted the change")
		}
		disk.Fill(1<<40, 10)
		time.Sleep(time.Minute)

		r = startWith(t, r.cfg, func(d *Deps) { d.FS = disk.AfterKill() })
		if queues := r.topics.Get("T").ReadQueueNums; queues != 2 {
			t.Errorf("the topic has %d queues, want 2", queues)
		}
	})
}
