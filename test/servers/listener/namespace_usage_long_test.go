// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const namespaceFull = "namespace media has reached its limit of stored bytes"

// kilobyte is the body of a message whose record has 1,100 to 1,600 bytes.
var kilobyte = strings.Repeat("x", 1000)

func (o *outage) media() (n accessadmin.MeasuredNamespace) {
	o.t.Helper()
	out, errOut, _ := o.command(o.t.Context(), "namespace describe media -o json")
	if err := json.Unmarshal([]byte(out), &n); err != nil {
		o.t.Fatalf("%v: %s%s", err, out, errOut)
	}
	return n
}

func (o *outage) wantMessages(what string, bytes, messages int64) {
	o.t.Helper()
	if bytes < 1100*messages || bytes > 1600*messages {
		o.t.Errorf("%s: %d bytes, want those of %d messages", what, bytes, messages)
	}
}

// sendTo returns a send of a kilobyte.
func sendTo(topic string, sysFlag int, properties string) *remoting.Command {
	req := request(protocol.SendMessageV2, fmt.Sprintf("a=media%%shop b=%s c=TBW102 d=1 e=0 f=%d g=1 h=0 n=broker-a", topic, sysFlag), kilobyte)
	req.Fields.Add("i", properties)
	return req
}

func halfClip(id string) *remoting.Command {
	return sendTo("media%clips", 4, "TRAN_MSG\x01true\x02PGROUP\x01media%shop\x02UNIQ_KEY\x01"+id+"\x02")
}

func TestStoredBytesAreLimitedInTheWholeCluster(t *testing.T) {
	virtual.Test(t, testStoredBytesAreLimitedInTheWholeCluster)
}

func testStoredBytesAreLimitedInTheWholeCluster(t *testing.T) {
	o := newOutage(t)
	o.fixedRoles()
	o.run("topic create media%clips shop%clips -q 1")
	o.run("group create media%cutters")
	o.run("produce media%clips --count 40 " + kilobyte)
	o.run("produce media%clips --count 5 --delay 1m " + kilobyte)
	w := o.connect(balancer)
	w.want(ok, halfClip("A1"))
	time.Sleep(time.Second)
	stored := o.media().Usage.StoredBytes
	o.wantMessages("stored", stored, 46)

	o.run(fmt.Sprint("namespace limit media --stored-bytes ", stored+5000))
	time.Sleep(3 * time.Second)
	if list, _ := o.status(""); subjects(list) != "namespace_full:media" || len(list) != 1 || list[0].Severity != "warning" || list[0].Namespace != "media" {
		t.Errorf("near the limit, the findings are %+v", list)
	}
	o.run("produce media%clips --count 6 " + kilobyte)
	time.Sleep(12 * time.Second)

	for _, flags := range []string{"--queue broker-a:0", "--queue broker-b:0", "--count 20", "--delay 1m", "--delay-level 3"} {
		o.fail("produce media%clips m "+flags, namespaceFull)
	}
	w.want(protocol.IllegalOperation, halfClip("A2"), namespaceFull)
	c := o.connectGRPC(balancer)
	m := &pb.Message{Topic: &pb.Resource{Name: "media%clips"}, Body: []byte("m"), SystemProperties: &pb.SystemProperties{MessageId: "01A"}}
	resp, err := c.SendMessage(c.ctx, &pb.SendMessageRequest{Messages: []*pb.Message{m}})
	if err != nil || resp.Status.Code != pb.Code_FORBIDDEN || !strings.Contains(resp.Status.Message, namespaceFull) {
		t.Errorf("gRPC: %v, %v", resp, err)
	}
	o.run("produce shop%clips m")
	w.want(ok, sendTo("%RETRY%media%cutters", 0, ""))
	time.Sleep(time.Minute)
	if out := o.run("consume media%clips --from beginning -o body"); strings.Count(out, kilobyte) != 51 {
		t.Errorf("%d messages are readable, want 51 with the timed ones", strings.Count(out, kilobyte))
	}
	if metrics := o.metricsOf(o.Servers[0]); !strings.Contains(metrics, `goddard_findings{goddard_namespace="media",kind="namespace_full",severity="error"} 1`) {
		t.Error("the metric of findings lacks the namespace")
	}

	o.run("namespace limit media --stored-bytes 1GiB")
	o.run("produce media%clips m m")
	o.run("namespace limit media --stored-bytes 50kB")
	time.Sleep(3 * time.Second)
	o.fail("produce media%clips m", namespaceFull)
	o.run("topic purge media%clips --yes")
	for range 30 {
		o.run("produce media%clips m m")
		time.Sleep(100 * time.Millisecond)
	}

	o.run("produce media%clips --count 50 --delay 1h " + kilobyte)
	time.Sleep(12 * time.Second)
	o.fail("produce media%clips m", namespaceFull)
	o.run("topic delete media%clips --yes")
	o.run("topic create media%clips -q 1")
	for range 12 {
		o.run("produce media%clips m m")
		time.Sleep(time.Second)
	}
}

func TestSilentBrokerGroupCausesNoRefusal(t *testing.T) {
	virtual.Test(t, testSilentBrokerGroupCausesNoRefusal)
}

func testSilentBrokerGroupCausesNoRefusal(t *testing.T) {
	o := newOutage(t)
	master, slave := o.fixedRoles()
	o.run("topic create media%clips -q 1")
	o.run("produce media%clips --queue broker-b:0 --count 20 " + kilobyte)
	o.run("quota set --namespace media --messages 5000") // The slave accepts it, too.
	if page := string(o.fromConsole("/namespaces/media")); !regexp.MustCompile(`Messages/s: 5,?000`).MatchString(page) {
		t.Errorf("the page lacks the quota: %s", page)
	}
	o.run("namespace limit media --stored-bytes 10kB")
	time.Sleep(7 * time.Second)
	o.fail("produce media%clips --queue broker-a:0 m", namespaceFull)
	o.crash(master, slave)
	time.Sleep(5 * time.Second)
	o.connect(balancer).want(ok, sendTo("media%clips", 0, ""))
}

func TestUsageSurvivesAFailover(t *testing.T) { virtual.Test(t, testUsageSurvivesAFailover) }

func testUsageSurvivesAFailover(t *testing.T) {
	o := newOutage(t)
	o.cluster()
	o.run("topic create media%clips -q 2")
	o.run("namespace limit media --stored-bytes 1MiB")
	o.connect(balancer).want(ok, halfClip("A1"))
	o.run("produce media%clips --count 2 --delay 2h " + kilobyte)
	o.run("produce media%clips --count 3 --delay-level 18 " + kilobyte)
	for range 42 {
		o.run("produce media%clips " + kilobyte)
		time.Sleep(10 * time.Second)
	}
	o.run("consume media%clips --group media%cutters --from beginning --max 42 -o body")
	time.Sleep(10 * time.Second)
	before := o.media().Usage
	o.wantMessages("stored", before.StoredBytes, 48)
	o.wantMessages("waiting", before.WaitingBytes, 6)
	if before.MessagesIn < 0.05 || before.MessagesIn > 0.11 || before.MessagesOut < 0.6 || before.BytesOut < 1000*before.MessagesOut {
		t.Errorf("the rates are %+v", before)
	}
	metrics := o.metricsOf(o.masterOf("broker-a"))
	for name, value := range map[string]int64{"messages_in_total": 42, "messages_out_total": 42, "stored_bytes": before.StoredBytes} {
		if !regexp.MustCompile(fmt.Sprintf(`goddard_namespace_%s{.*"media".*} %d\n`, name, value)).MatchString(metrics) {
			t.Errorf("the metric %s is not %d", name, value)
		}
	}
	var page struct {
		Trend struct{ BytesPerDay, LimitInSeconds, DisksFullInSeconds float64 }
	}
	check(t, json.Unmarshal(o.fromConsole(api.Prefix+"/namespaces/media"), &page))
	o.wantMessages("the growth in 1,000 s", int64(page.Trend.BytesPerDay/86.4), 100)
	if page.Trend.LimitInSeconds < 5000 || page.Trend.LimitInSeconds > 10_000 {
		t.Errorf("the trend is %+v", page.Trend)
	}
	o.Servers[0].Disk.Fill(1<<30, 75)
	time.Sleep(time.Minute)
	check(t, json.Unmarshal(o.fromConsole(api.Prefix+"/namespaces"), &page))
	if room := page.Trend.DisksFullInSeconds * page.Trend.BytesPerDay / 86400; room < 0.08*(1<<30) || room > 0.12*(1<<30) {
		t.Errorf("with a tenth of a GiB left, the trend is %+v", page.Trend)
	}
	o.Servers[0].Disk.Fill(100<<30, 5)

	o.run("namespace limit media --stored-bytes 50kB")
	master := o.masterOf("broker-a")
	o.crash(master)
	o.behind.Store(o.Servers[slices.IndexFunc(o.Servers, func(s *server) bool { return s != master })])
	time.Sleep(time.Minute)
	if after := o.media().Usage; after.StoredBytes != before.StoredBytes || after.WaitingBytes != before.WaitingBytes {
		t.Errorf("after the failover, the usage is %+v, and before it was %+v", after, before)
	}
	o.fail("produce media%clips m", namespaceFull)
}
