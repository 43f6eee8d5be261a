// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestRelayKeepsFields(t *testing.T) { virtual.Test(t, testRelayKeepsFields) }

func testRelayKeepsFields(t *testing.T) {
	s := startSite(t, 3, "--listener", outside)
	s.relayFor("broker-b")
	s.run("topic create orders --queues 1 -b broker-b")
	s.run("group create billing")
	id := regexp.MustCompile(`[0-9A-F]{32,}`).FindString(s.run("mqadmin sendMessage -t orders -p hello -b broker-b -i 0", "SEND_OK"))
	s.run("message resend " + id + " --topic orders")
	file := filepath.Join(t.TempDir(), "orders.jsonl")
	s.run("topic export orders -f " + file)
	s.run("topic import orders " + file)
	s.run("offset reset billing orders --to start --yes")
	s.run("offset skip billing orders --queue broker-b:0 --offset 0 --dead-letter --yes")
	s.run("dlq resend billing --all --to-topic")

	w := s.connect(balancer)
	const property = "odd\x01\xff\"\\\x00"
	w.want(ok, request(protocol.SendMessageV2, "a= b=orders c= d=1 e=0 f=0 g=1 h=0 n=broker-b i="+property, "last"))
	w.call(pull("broker-b", 0)) // it gets the reset offset
	w.want(ok, request(protocol.QueryConsumerOffset, "consumerGroup=billing topic=orders queueId=0 bname=broker-b", ""))
	w.want(ok, pull("broker-b", 5), property)
}

func TestListenerIsNoServer(t *testing.T) { virtual.Test(t, testListenerIsNoServer) }

func testListenerIsNoServer(t *testing.T) {
	s := startSite(t, 3, "--listener", outside)
	s.run("mqadmin updateTopic -t orders -b " + balancer)
	s.run("topic describe orders", groupNames...)
	s.run("mqadmin updateSubGroup -g billing -b " + balancer)
	s.run("group describe billing", groupNames...)
	s.fail("mqadmin brokerStatus -b "+balancer, "name a group instead (broker-a, broker-b, broker-c)")
	s.fail("topic describe orders -b "+balancer, "is a listener")
}

func TestLightGroupIsFoundByName(t *testing.T) { virtual.Test(t, testLightGroupIsFoundByName) }

func testLightGroupIsFoundByName(t *testing.T) {
	s := startSite(t, 1, "--listener", outside, "--set", "enableLmq=true", "--set", "enableMultiDispatch=true")
	s.run("topic create orders")
	w := s.connect(balancer)
	for range 3 {
		w.want(ok, request(protocol.SendMessageV2, "a=shop b=orders c= d=1 e=0 f=0 g=1 h=0 i=INNER_MULTI_DISPATCH\x01%LMQ%inbox", "x"))
	}
	for _, group := range []string{"%LMQ%phone", "%LMQ%home/door@1"} {
		s.fail("group describe "+group, "does not exist")
		w.want(ok, request(protocol.UpdateConsumerOffset, "topic=%LMQ%inbox queueId=0 commitOffset=1 consumerGroup="+group, ""))
		s.run("group describe "+group, "%LMQ%inbox", "2 messages behind")
		s.fail("group update "+group+" --retry-max 3", "default settings")
		s.run("group delete " + group + " --yes")
		s.fail("group describe "+group, "does not exist")
	}
}

func TestSavedMapping(t *testing.T) { virtual.Test(t, testSavedMapping) }

func testSavedMapping(t *testing.T) {
	flags := []string{"--listener", outside + ",group-ports=2", "--data", t.TempDir(), "--set", "brokerName=broker-a", "--set", "mappedFileSizeCommitLog=16777216"}
	s := startSite(t, 1, flags...)
	s.fail("mqadmin updateBrokerConfig -b broker-a -k brokerIP1 -v 0.0.0.0", "that clients can connect to")
	s.run("mqadmin updateBrokerConfig -b broker-a -k brokerIP1 -v 10.8.0.1")
	s.Servers[0].Stop()
	again := s.StartOn(s.Servers[0].Machine, append([]string{"server", "--console=false"}, flags...)...)
	s.behind.Store(again)
	const remove = "config set mappedHost= mappedPort=0 -b broker-a"
	testrun.Eventually(s.t, "the banner and the warning", func() bool { return again.Printed(remove) && again.Printed("group-ports has no effect") })
	s.run(remove)
	w := s.connect("10.8.0.1:9876")
	testrun.Within(s.t, time.Second, "routes have the own address", func() bool { return w.route("broker-a")[0] == again.Host+":10911" })
}

func TestInvalidAddressIsUsageError(t *testing.T) {
	t.Parallel()
	if code := cli.Run(t.Context(), []string{"listener", "set", "tests", "localhost"}, nil, io.Discard, io.Discard); code != 2 {
		t.Errorf("exit code %d", code)
	}
}

func TestMessagesAboutProxyFile(t *testing.T) { virtual.Test(t, testMessagesAboutProxyFile) }

func testMessagesAboutProxyFile(t *testing.T) {
	const badPort, badHost = "want a number from 1 to 65535", "without a port" // These stop the start.
	s := startSite(t, 1)
	for _, test := range []struct{ keys, flags, want string }{
		{`"remotingListenPort":"abc"`, "", badPort},
		{`"remotingListenPort":70000`, "", badPort},
		{`"remotingListenPort":"9880,vip"`, "", badPort},
		{`"remotingListenPort":NaN,"remotingAccessAddr":"mq"`, "", "gets the default port 8080"},
		{`"grpcServerPort":NaN`, "", "grpcServerPort has no value"},
		{`"remotingAccessAddr":"localhost:99"`, "", badHost},
		{`"remotingListenPort":8081`, "", "change grpcServerPort"},
		{`"remotingListenPort":8080`, "", "move them with --http-listen"},
		{`"remotingListenPort":8080`, "--http-listen :8082", "listener remoting"},
		{`"remotingListenPort":9880,"remotingAccessAddr":"mq"`, "-p", "advertises mq:9880"},
		{"", "-p", "grpcServerPort=8081"},
		{"", "-p", "namesrvAddr=10.7.0.1:9876"},
	} {
		file := filepath.Join(t.TempDir(), "rmq-proxy.json")
		check(t, os.WriteFile(file, []byte(`{"namesrvAddr":"10.7.0.1:9876",`+test.keys+"}"), 0o600))
		proxy := s.Start(append([]string{"proxy", "-pc", file}, strings.Fields(test.flags)...)...)
		time.Sleep(time.Second)
		starts := test.flags != "-p" && test.want != badPort && test.want != badHost
		if proxy.Stop(); !proxy.Printed(test.want) || proxy.Printed("started in") != starts {
			t.Errorf("%+v: wrong output", test)
		}
	}
}
