// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// settings requests all settings.
func (r *running) settings() (map[string]string, protocol.DataVersion) {
	r.Helper()
	a := r.success(protocol.GetBrokerConfig, nil)
	list, err := config.ParseProperties(a.Body)
	if err != nil {
		r.Fatal(err)
	}
	all := map[string]string{}
	for _, p := range list {
		all[p.Key] = p.Value
	}
	var v protocol.DataVersion
	if err := javajson.Unmarshal([]byte(a.ext("version")), &v); err != nil {
		r.Fatal(err)
	}
	return all, v
}

func TestSettings(t *testing.T) {
	t.Parallel()
	r := start(t)
	before, v := r.settings()
	if before["brokerName"] != "broker-a" || before["traceOn"] != "true" || before["maxMessageSize"] == "" || before["flushDiskType"] == "" {
		t.Fatalf("settings %v", before)
	}
	set := func(body string) answer { return r.call(protocol.UpdateBrokerConfig, nil, text(body)...) }
	set("noSuchKey=1\n").is(protocol.Success, "")
	set("").is(protocol.Success, "")
	set("rubbish\n").is(protocol.Success, "")
	after, v1 := r.settings()
	if _, there := after["noSuchKey"]; there || v1 != v {
		t.Fatal("a change of nothing")
	}
	set("traceOn=false\nmessageDelayLevel=1s 2s 3s\n").is(protocol.Success, "")
	after, v2 := r.settings()
	if after["traceOn"] != "false" || after["messageDelayLevel"] != "1s 2s 3s" || v2.Counter != v.Counter+1 {
		t.Fatalf("version %v, traceOn %s, levels %q", v2, after["traceOn"], after["messageDelayLevel"])
	}
	if got := r.send(r.topic(), "m", nil).ext("TRACE_ON"); got != "false" {
		t.Fatalf("TRACE_ON=%s", got)
	}
}

func TestRejectedSettings(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Identity.BlackList = []string{"fileReservedTime"} })
	for _, key := range []string{"brokerConfigPath", "rocketmqHome", "configBlackList", "fileReservedTime"} {
		r.call(protocol.UpdateBrokerConfig, nil, text("traceOn=false\n"+key+"=x\n")...).is(protocol.NoPermission, "Can not update config in black list.")
	}
	if all, _ := r.settings(); all["traceOn"] != "true" {
		t.Fatal("part of a refused update was taken")
	}
	// A value that does not fit is left out, the rest is taken, and the answer says so.
	a := r.call(protocol.UpdateBrokerConfig, nil, text("maxMessageSize=abc\nmessageDelayLevel=soon\ntraceOn=false\ndefaultTopicQueueNums=9\n")...)
	if a.Code != protocol.Success || !strings.Contains(a.Remark, "maxMessageSize=abc") || !strings.Contains(a.Remark, "messageDelayLevel") ||
		!strings.Contains(a.Remark, "takes effect after a restart: defaultTopicQueueNums") {
		t.Fatalf("%d %q", a.Code, a.Remark)
	}
	// Settings that enable missing safety or security features are refused.
	a = r.call(protocol.UpdateBrokerConfig, nil, text("aclEnable=true\n")...)
	if !strings.Contains(a.Remark, "aclEnable=true is not supported: access control is turned on only at the start") {
		t.Fatalf("%d %q", a.Code, a.Remark)
	}
	all, _ := r.settings()
	if all["traceOn"] != "false" || all["maxMessageSize"] == "abc" || strings.Contains(all["messageDelayLevel"], "soon") {
		t.Fatalf("settings %v", all)
	}
}

// In a cluster with a key, a request without it cannot change what an acknowledgement means, or where clients and slaves connect to.
func TestSettingsThatNeedTheKey(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(strings.Repeat("k", 64)), 0o600); err != nil {
		t.Fatal(err)
	}
	key, err := clusterkey.Open(clusterkey.Config{File: file})
	if err != nil {
		t.Fatal(err)
	}
	r := startWith(t, testConfig(t), func(d *broker.Deps) { d.Key = key })
	for _, line := range []string{
		"brokerRole=SLAVE", "namesrvAddr=127.0.0.1:1", "allAckInSyncStateSet=false", "inSyncReplicas=1", "minInSyncReplicas=1", "slaveTimeout=1", "haMaxGapNotInSync=0",
		"flushDiskType=ASYNC_FLUSH", "brokerIP1=192.0.2.1", "brokerIP2=192.0.2.1", "listenPort=1", "mappedHost=192.0.2.1", "brokerElectionPriority=1", "haHousekeepingInterval=1", " brokerIP1 : 192.0.2.1",
		"failUnconfirmedSends=false", "allowSendWithoutWait=true",
	} {
		if a := r.call(protocol.UpdateBrokerConfig, nil, text("traceOn=false\n"+line)...); a.Code != protocol.NoPermission || !strings.Contains(a.Remark, "--cluster-key-file") {
			t.Errorf("%s: code %d %s", line, a.Code, a.Remark)
		}
	}
	if all, _ := r.settings(); all["traceOn"] != "true" {
		t.Error("a part of a refused update was applied")
	}
	r.success(protocol.UpdateBrokerConfig, nil, text("traceOn=false")...)
}

// Settings that become part of every message, or of answers, cannot make them invalid.
func TestSettingsInMessages(t *testing.T) {
	t.Parallel()
	r := start(t)
	before, _ := r.settings()
	for _, line := range []string{
		"regionId=" + strings.Repeat("x", 33_000), `regionId=a\u0002TAGS\u0001zzz`, "brokerIP1=" + strings.Repeat("x", 33_000),
		"messageDelayLevel=" + strings.Repeat("1s ", 10_000) + "1s",
	} {
		if a := r.call(protocol.UpdateBrokerConfig, nil, text(line+"\n")...); !strings.Contains(a.Remark, "ignored: ") {
			t.Errorf("%.50s: %d %.200q", line, a.Code, a.Remark)
		}
	}
	r.call(protocol.UpdateBrokerConfig, nil, text("regionId="+strings.Repeat("x", 70_000))...).is(protocol.SystemError, "the settings have 70009 bytes, at most 65536 are accepted")
	if after, _ := r.settings(); cmp.Diff(before, after) != "" {
		t.Errorf("settings changed:\n%s", cmp.Diff(before, after))
	}
}

// Requests cannot change where the data is stored or how it is interpreted: the next start would find an empty store, or reject good
// messages. They cannot change the listen address or the trusted proxies either.
func TestSettingsOfTheStoredData(t *testing.T) {
	t.Parallel()
	kept := filepath.Join(t.TempDir(), "broker.properties")
	r := start(t, func(c *broker.Config) { c.Identity.ChangesPath = kept })
	before, _ := r.settings()
	for _, line := range []string{
		"storePathRootDir=/tmp/x", " storePathRootDir : /tmp/x", `\u0073torePathRootDir=/tmp/x`, "storePathCommitLog=/tmp/x", "readOnlyCommitLogStorePaths=/tmp/x",
		"mappedFileSizeCommitLog=4096", "mappedFileSizeConsumeQueue=20", "mapperFileSizeBatchConsumeQueue=46", "mappedFileSizeConsumeQueueExt=64",
		"maxHashSlotNum=1", "maxIndexNum=2", "forceVerifyPropCRC=true", "enableLmq=true", "enableMultiDispatch=true",
		"brokerName=other", "brokerClusterName=other", "brokerId=1",
		"bindAddress=0.0.0.0", "haListenPort=1", "proxyProtocolTrustedAddresses=0.0.0.0/0",
	} {
		a := r.call(protocol.UpdateBrokerConfig, nil, text("traceOn=false\n"+line+"\n")...)
		if a.Code != protocol.NoPermission || !strings.Contains(a.Remark, "configuration file") {
			t.Errorf("%s: %d %q", line, a.Code, a.Remark)
		}
	}
	after, _ := r.settings()
	if d := cmp.Diff(before, after); d != "" {
		t.Errorf("settings changed:\n%s", d)
	}
	if _, err := os.Stat(kept); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file of changed settings: %v", err)
	}
}

// Settings that are read at the start take effect at the next start. Until it has stopped, the running broker uses the old values: it
// must not register a changed port.
func TestSettingsForTheNextStart(t *testing.T) {
	t.Parallel()
	kept := filepath.Join(t.TempDir(), "broker.properties")
	r := start(t, func(c *broker.Config) { c.Identity.ChangesPath = kept })
	topic := r.topic()
	before := *r.Probe().Config.Load()
	update := strings.Join([]string{
		"defaultTopicQueueNums=9", "brokerIP2=192.0.2.1", "flushDiskType=SYNC_FLUSH", "messageIndexEnable=false", "traceOn=false", "",
	}, "\n")
	a := r.success(protocol.UpdateBrokerConfig, nil, text(update)...)
	want := "takes effect after a restart: defaultTopicQueueNums, brokerIP2, flushDiskType, messageIndexEnable"
	if a.Remark != want {
		t.Errorf("remark %q, want %q", a.Remark, want)
	}
	after := *r.Probe().Config.Load()
	if after.Identity.TraceOn {
		t.Error("what may change at once did not")
	}
	after.Identity.TraceOn = true
	if d := cmp.Diff(before, after); d != "" {
		t.Errorf("the running broker has other settings:\n%s", d)
	}
	shown, _ := r.settings()
	b, err := os.ReadFile(kept)
	if err != nil {
		t.Fatal(err)
	}
	keptNow := map[string]string{}
	properties, err := config.ParseProperties(b)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range properties {
		keptNow[p.Key] = p.Value
	}
	for line := range strings.Lines(update) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if shown[key] != value || keptNow[key] != value {
			t.Errorf("%s: shown as %q, kept as %q, want %q", key, shown[key], keptNow[key], value)
		}
	}
	if got := r.send(topic, "m", nil); !strings.HasPrefix(got.ext("msgId"), offsetIDHost(r)) {
		t.Errorf("message id %s does not lead to the broker", got.ext("msgId"))
	}
	r.stop()
	if _, err := os.Stat(filepath.Join(r.cfg.Store.Root, "abort")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the clean stop left the file abort: %v", err)
	}
}

// offsetIDHost is the first part of the message ids of the broker: its address.
func offsetIDHost(r *running) string {
	host := r.Probe().StoreHost()
	return strings.ToUpper(hex.EncodeToString(host.Addr().AsSlice()) + fmt.Sprintf("%08x", host.Port()))
}

func TestChangedSettingsReachTheStore(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	r.send(topic, strings.Repeat("x", 2000), nil)
	r.success(protocol.UpdateBrokerConfig, nil, text("maxMessageSize=1000\n")...)
	if a := r.trySend(topic, strings.Repeat("x", 2000), nil); a.Code != protocol.MessageIllegal {
		t.Fatalf("%d %s", a.Code, a.Remark)
	}
}

func TestChangedSettingsAreSaved(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "broker.properties")
	r := start(t, func(c *broker.Config) { c.Identity.ChangesPath = path })
	r.success(protocol.UpdateBrokerConfig, nil, text("traceOn=false\nmessageDelayLevel = 1s 5s \n")...)
	b, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(b), "traceOn=false\n") || !strings.Contains(string(b), "messageDelayLevel=1s 5s\n") {
		t.Fatalf("%v: %s", err, b)
	}
}
