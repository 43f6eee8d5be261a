// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestCheckStore(t *testing.T) {
	t.Parallel()
	type files = map[string]string
	const timers, halves = "consumequeue/rmq_sys_wheel_timer/0/0", "consumequeue/" + RocksDBHalfTopic + "/0/0"
	for _, c := range []struct {
		name  string
		files files
		want  string
	}{
		{"new", nil, ""},
		{"unused database", files{"rocksdbstore/LOG": "x", "rocksdbstore/4.log": "", timers: "x"}, ""},
		{"only the key index", files{"rocksdbstore/4.sst": "x"}, ""},
		{"timers", files{"rocksdbstore/4.log": "x", timers: "x"}, "loss rocksdb-timers"},
		{"timers after a kill", files{"rocksdbstore/4.log": "", "timerwheel": "", timers: "x"}, "loss rocksdb-timers"},
		{"transactions", files{"rocksdbstore/4.log": "", halves: "x"}, "loss rocksdb-transactions"},
		{"POP", files{"kvStore/CURRENT": "x"}, "loss rocksdb-pop"},
		{"opened by an earlier release", files{"kvStore/CURRENT": "x", "retention.json": "{}"}, "warning rocksdb-pop"},
		{"DLedger", files{"dledger-n0/data/0": "x"}, "impossible dledger"},
		{"tables", files{"config/topics/4.log": ""}, "impossible rocksdb-tables"},
		{"no static topic", files{"config/topicQueueMapping.json": `{"topicQueueMappingInfoMap":{}}`}, ""},
		{"static topic", files{"config/topicQueueMapping.json": `{"topicQueueMappingInfoMap":{"t":{}}}`}, "loss static-topics"},
		{"attribute", files{"config/subscriptionGroup.json": `{"subscriptionGroupTable":{"g":{"attributes":{"new":"1"}}}}`}, "warning attributes"},
		{"killed soon after its first start", files{"formatVersion": "10", "config/topics.json": `{"topicConfigTable":{"t":{"attributes":{"new":"1"}}}}`}, ""},
		{"grown topic", files{"config/topics.json": `{"topicConfigTable":{"t":{"attributes":{"queue.growth":"x"}}}}`}, ""},
		{"damaged table", files{"config/topics.json": "{"}, ""},
	} {
		root := t.TempDir()
		for name, content := range c.files {
			path := filepath.Join(root, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for _, f := range CheckStore(vfs.OS, root) {
			got = append(got, string(f.Severity), f.Rule)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestOnlyNamedLossesAreAccepted(t *testing.T) {
	t.Parallel()
	found := Check(&Source{Settings: map[string]string{"enableDLegerCommitLog": "true", "timerRocksDBEnable": "true"}, StaticTopics: []string{"t"}})
	if err := found.Refusal(Mirror, []string{"static-topics"}); !errors.Is(err, ErrLoss) || strings.Contains(err.Error(), "static") {
		t.Errorf("with one of two losses accepted: %v", err)
	}
	if err := found.Refusal(Mirror, Losses()); err != nil {
		t.Error(err)
	}
	if err := found.Refusal(Live, append(Losses(), "dledger")); err == nil || errors.Is(err, ErrLoss) {
		t.Errorf("an impossible way: %v", err)
	}
}

func TestMessagesThatAMirrorCannotServe(t *testing.T) {
	t.Parallel()
	if found := Check(&Source{Settings: map[string]string{"maxMessageSize": "4194304", "messageStorePlugIn": ""}}); len(found) > 0 {
		t.Errorf("default settings: %v", found)
	}
	if found := Check(&Source{Settings: map[string]string{"maxMessageSize": "33554432"}}); len(found.For(Mirror).With(Warning)) != 1 {
		t.Errorf("large messages: %v", found)
	}
	tiered := Check(&Source{Settings: map[string]string{"messageStorePlugIn": "org.apache.rocketmq.tieredstore.TieredMessageStore"}})
	if err := tiered.Refusal(Mirror, nil); !errors.Is(err, ErrLoss) || !strings.Contains(err.Error(), "tiered store") {
		t.Errorf("tiered store: %v", err)
	}
}

// Only a move in place takes over the configuration file of the Java broker.
func TestAsyncFlushIsAWarningInPlace(t *testing.T) {
	t.Parallel()
	found := Check(&Source{Settings: map[string]string{"flushDiskType": "ASYNC_FLUSH"}})
	if len(found.For(InPlace).With(Warning)) != 1 || len(found.For(Live)) > 0 || len(found.For(Mirror)) > 0 {
		t.Errorf("ASYNC_FLUSH: %v", found)
	}
	if found := Check(&Source{Settings: map[string]string{"flushDiskType": "SYNC_FLUSH"}}); len(found) > 0 {
		t.Errorf("SYNC_FLUSH: %v", found)
	}
}

func TestOneGroupThatNeedsAMirrorDecidesForAll(t *testing.T) {
	t.Parallel()
	plain, moved := &Plan{Source: &Source{}, NameServers: []string{"a:1", "b:1"}}, &Plan{}
	ChooseWays([]*Plan{plain, moved, {Source: &Source{Settings: map[string]string{"enableControllerMode": "true"}}}})
	if plain.Way != Mirror || !strings.Contains(strings.Join(plain.Commands, "\n"), "--mirror 'a:1;b:1'") || moved.Way != "" || !moved.Ready {
		t.Errorf("got %+v and %+v", plain, moved)
	}
}
