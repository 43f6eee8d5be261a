// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package broker_test

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Fields of requests that hold names, and fields that requests need beside them.
var (
	nameFields = []string{
		"topic", "b", "originTopic", "defaultTopic", "c", "group", "consumerGroup", "producerGroup", "a", "srcGroup", "destGroup",
		"groupName", "compareGroup", "filterGroups", "clientId", "clientID", "clusterName", "statsKey", "key",
	}
	otherFields = ext{
		"queueId": 0, "queueOffset": 0, "commitOffset": 1, "offset": 0, "maxMsgNums": 1, "sysFlag": 4, "suspendTimeoutMillis": 0,
		"subVersion": 0, "subscription": "*", "timestamp": 0, "isForce": true, "maxNum": 1, "beginTimestamp": 0, "endTimestamp": 0,
		"readQueueNums": 1, "writeQueueNums": 1, "perm": 6, "topicFilterType": "SINGLE_TAG", "topicSysFlag": 0, "order": false,
		"delayLevel": 1, "defaultTopicQueueNums": 1, "bornTimestamp": 0, "flag": 0, "reconsumeTimes": 0, "unitMode": false,
		"d": 1, "e": 0, "f": 0, "g": 0, "h": 0, "i": "", "j": 0, "k": false, "index": 0, "count": 1, "readable": false,
		"cleanOffset": true, "offline": true, "statsName": "TOPIC_PUT_NUMS", "isOrder": false, "msgId": "x", "properties": "",
	}
)

// body holds a name wherever bodies have one.
func bodyWith(name string) []byte {
	queue := map[string]any{"topic": name, "brokerName": name, "queueId": 0}
	subscription := map[string]any{"topic": name, "subString": "a > 1", "expressionType": "SQL92", "subVersion": 1}
	group := map[string]any{"groupName": name, "consumeType": "CONSUME_PASSIVELY", "messageModel": "CLUSTERING", "subscriptionDataSet": []any{subscription}}
	return javajson.Marshal(map[string]any{
		"topic": name, "topicName": name, "groupName": name, "consumerGroup": name, "group": name, "clientID": name, "clientId": name, "mode": "POP",
		"mqSet": []any{queue}, "consumerDataSet": []any{group}, "producerDataSet": []any{map[string]any{"groupName": name}},
		"topicConfigList": []any{map[string]any{"topicName": name}}, "groupConfigList": []any{map[string]any{"groupName": name}},
		"subscriptionData": subscription,
	}, javajson.Bare)
}

// No request brings a name that is a path, or is too long, into a path or a file: whatever a client calls topics, groups and
// itself, the files beside the store and in it are those that were there, and the broker starts again.
func TestNamesInAllRequests(t *testing.T) {
	t.Parallel()
	const mark = "EVIL"
	hostile := []string{
		"..", ".", "../..", "../../../" + mark, mark + "/../../..", "%RETRY%/../../../" + mark, "%DLQ%../" + mark, "%LMQ%/../../../" + mark,
		"%LMQ%" + mark + "\x00", mark + "\x00", strings.Repeat(mark, 100), "%LMQ%" + strings.Repeat(mark, 100),
	}
	for _, light := range []bool{false, true} {
		t.Run(map[bool]string{false: "ordinary topics", true: "LMQ topics"}[light], func(t *testing.T) {
			t.Parallel()
			outer := t.TempDir()
			for _, dir := range []string{".", "a", "a/b"} {
				if err := os.MkdirAll(filepath.Join(outer, dir, "other"), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(filepath.Join(outer, dir, "file"), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			root := filepath.Join(outer, "a/b/store")
			r := start(t, func(c *broker.Config) {
				c.Store.Root, c.Store.LMQ.Enable, c.Store.LMQ.Dispatch = root, light, light
			})
			topic := r.topic()
			r.send(topic, "kept", nil)
			before := tree(t, outer, root)

			routes := r.Routes()
			for _, hostile := range hostile {
				e := ext{}
				maps.Copy(e, otherFields)
				for _, field := range nameFields {
					e[field] = hostile
				}
				for _, route := range routes {
					r.call(route.Code, e, bodyWith(hostile)...)
				}
				// The same with a topic and a group that exist, as requests look for them first.
				group := r.group()
				r.commit(topic, group, 0, 1)
				for _, swap := range [][]string{{"topic", "b"}, {"group", "consumerGroup", "srcGroup"}, {"topic", "group", "srcGroup"}} {
					some := ext{}
					maps.Copy(some, e)
					for _, field := range swap {
						some[field] = map[bool]string{true: topic, false: group}[field == "topic" || field == "b"]
					}
					for _, route := range routes {
						if route.Code != protocol.DeleteTopicInBroker && route.Code != protocol.DeleteSubscriptionGroup {
							r.call(route.Code, some, bodyWith(hostile)...)
						}
					}
				}
				r.trySend(topic, "light", ext{"i": "INNER_MULTI_DISPATCH\x01%LMQ%" + hostile + "\x02"})
			}
			if got := string(r.first(topic, 0).Body); got != "kept" {
				t.Errorf("the first message is %q", got)
			}
			r.stop()
			if d := cmp.Diff(before, tree(t, outer, root)); d != "" {
				t.Errorf("files beside the store:\n%s", d)
			}
			checkNoName(t, root, mark)
			again := startWith(t, r.cfg)
			if got := string(again.first(topic, 0).Body); got != "kept" {
				t.Errorf("after a restart the first message is %q", got)
			}
		})
	}
}

// tree lists what lies below a directory, without the contents of one directory in it.
func tree(t *testing.T, dir, without string) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		paths = append(paths, path)
		if path == without {
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// checkNoName looks for a part of a name in the names of files, and in files of state.
func checkNoName(t *testing.T, root, mark string) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if strings.Contains(path, mark) {
			t.Errorf("there is a file %s", path)
		}
		if !strings.HasPrefix(path, filepath.Join(root, "config")) {
			return nil
		}
		b, err := os.ReadFile(path)
		if i := bytes.Index(b, []byte(mark)); i >= 0 {
			t.Errorf("%s, %d bytes, has the name: ...%.200q", path, len(b), b[max(i-100, 0):])
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
