// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/testmanual"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// The subtests share one JVM, so they run one after the other.
func TestClients(t *testing.T) {
	jvm := startJVM(t)
	t.Run("three servers", func(t *testing.T) {
		s, _ := startCluster(t)
		c := newClients(t, s, jvm)
		t.Run("codecs", c.testCodecs)
		t.Run("other protocols", c.testOtherProtocols)
		t.Run("topic tools", c.testTopicTools)
		t.Run("group tools", c.testGroupTools)
		t.Run("unsupported features", c.testUnsupportedFeatures)
	})
	t.Run("access control", func(t *testing.T) {
		s := startSingle(t, "--auth", "--set", `initAuthenticationUser={"username":"root","password":"secret-of-root"}`)
		newClients(t, s, jvm).testLogin(t)
	})
	t.Run("TLS", func(t *testing.T) {
		bootstrap := rig.FreeAddr(t)
		nameServer, caFile := rig.StartEnforcing(t, "billing", "--kafka-listen", bootstrap)
		newClients(t, servers{nameServer, bootstrap}, jvm).testTLS(t, caFile)
	})
}

// clients has both clients for the same servers.
type clients struct {
	servers
	c    librdkafka
	java java
}

func newClients(t *testing.T, s servers, jvm *jvm) clients {
	return clients{s, librdkafka{tools(t), s.bootstrap}, java{jvm, s.bootstrap}}
}

// each runs a subtest for each client.
func (c clients) each(t *testing.T, test func(t *testing.T, name string, own, other client)) {
	t.Run("librdkafka", func(t *testing.T) { test(t, "librdkafka", c.c, c.java) })
	t.Run("java", func(t *testing.T) { test(t, "java", c.java, c.c) })
}

// sameLines checks that two texts have the same lines, in any order.
func sameLines(t *testing.T, got, want string) {
	t.Helper()
	if !slices.Equal(slices.Sorted(strings.Lines(got)), slices.Sorted(strings.Lines(want))) {
		t.Fatalf("got\n%s\nwant\n%s", tail(got), tail(want))
	}
}

// Each client writes with each codec, and the other reads the records unchanged.
func (c clients) testCodecs(t *testing.T) {
	c.each(t, func(t *testing.T, name string, writer, reader client) {
		topic, all := "codecs."+name, ""
		writer.create(t, topic, 3).ok(t)
		for _, codec := range []string{"gzip", "snappy", "lz4", "zstd"} {
			records := strings.ReplaceAll("codec:CODEC\tlarge\t"+strings.Repeat("CODEC ", 20_000)+"\n"+
				"codec:CODEC\tnull\tno key\n"+
				"codec:CODEC\ttombstone\tnull\n"+
				"codec:CODEC\tempty\t\n"+
				"codec:CODEC,twice:1,twice:2,none:null\theaders\tvalue\n", "CODEC", codec)
			all += records
			if name == "java" { // The console producer replaces the setting compression.type by its own flag.
				writer.produce(t, topic+" --compression-codec "+codec, records).ok(t)
				continue
			}
			// librdkafka silently stops compressing if it misses a request that it takes as a sign of support.
			sent := writer.produce(t, topic, records, "compression.type="+codec, "debug=msg")
			sent.ok(t)
			sent.complains(t, ", "+codec+")")
		}
		sameLines(t, reader.consume(t, topic, "readers."+name, strings.Count(all, "\n")).ok(t), all)
	})
}

// Kafka's clients and RocketMQ's read each other's messages, and share the offsets of groups.
func (c clients) testOtherProtocols(t *testing.T) {
	c.each(t, func(t *testing.T, name string, own, _ client) {
		topic, group := "orders-"+name, "billing-"+name
		c.goddard(t, "", "topic create --queues 1 "+topic).ok(t)
		c.goddard(t, "", "produce "+topic+" --tag paid --keys 4711 first").ok(t)
		if got := own.consume(t, topic, group, 1).ok(t); !strings.Contains(got, "TAGS:paid") || !strings.HasSuffix(got, "\t4711\tfirst\n") {
			t.Errorf("read %q", got)
		}
		own.produce(t, topic, "TAGS:sent\t4712\tsecond\n").ok(t)
		c.awaitLag(t, group, 1)
		sameLines(t, c.goddard(t, "", "consume "+topic+" --filter sent --output body").ok(t), "second\n")
	})
}

// await repeats a tool until its output matches each of some regular expressions, in which a space stands for any white space.
func (c java) await(t *testing.T, line string, patterns ...string) {
	t.Helper()
	var r result
	if !testrun.Poll(patience, func() bool {
		r = c.tool(t, "", line)
		return r.code == 0 && !slices.ContainsFunc(patterns, func(p string) bool {
			return !regexp.MustCompile("(?m)" + strings.ReplaceAll(p, " ", `\s+`)).MatchString(r.out)
		})
	}) {
		t.Fatalf("%s: exit code %d, want %q in\n%s\n%s", line, r.code, patterns, r.out, tail(r.log))
	}
}

func (c clients) testTopicTools(t *testing.T) {
	const topic = " --topic shop.public.orders"
	const create = "kafka-topics --create --partitions 2 --config retention.ms=7200000" + topic
	const configs = "kafka-configs --entity-type topics --entity-name shop.public.orders"
	c.java.tool(t, "", create).ok(t)
	c.java.tool(t, "", create).complains(t, "TopicExistsException")
	c.java.await(t, "kafka-topics --list", `^shop\.public\.orders$`)
	c.java.await(t, "kafka-topics --describe"+topic, `PartitionCount: 2\b`, `retention.ms=7200000`, `Partition: 1 Leader: \d+`)
	c.java.await(t, configs+" --describe", `retention.ms=7200000`)
	c.java.tool(t, "", configs+" --alter --add-config retention.ms=10800000").ok(t)
	c.java.await(t, configs+" --describe --all", `retention.ms=10800000`, `cleanup.policy=delete`)

	c.java.tool(t, "", "kafka-topics --alter --partitions 5"+topic).ok(t)
	c.java.await(t, "kafka-topics --describe"+topic, `PartitionCount: 5\b`, `Partition: 4 Leader: \d+`)
	c.java.produce(t, "shop.public.orders", strings.Repeat("h:v\tkey\tvalue\n", 7)).ok(t)
	c.java.await(t, "kafka-get-offsets"+topic, `^shop.public.orders:\d:7$`)
	c.java.await(t, "kafka-get-offsets --time earliest"+topic, `\A(shop.public.orders:\d:0\n){5}\z`)
	c.java.await(t, "kafka-get-offsets --time 1"+topic, `\Ashop.public.orders:\d:0\n\z`) // The other partitions have no later record.

	c.java.tool(t, "", "kafka-topics --delete"+topic).ok(t)
	testrun.Eventually(t, "the topic is not listed", func() bool { return !strings.Contains(c.java.tool(t, "", "kafka-topics --list").ok(t), "shop") })
}

func (c clients) testGroupTools(t *testing.T) {
	const describe = "kafka-consumer-groups --describe --group data.lake"
	record := func(n int) string { return fmt.Sprintf("h:v\tkey\t%d\n", n) }
	c.java.create(t, "events", 1).ok(t)
	c.java.produce(t, "events", record(0)+record(1)+record(2)+record(3)+record(4)).ok(t)
	sameLines(t, c.java.consume(t, "events", "data.lake", 2).ok(t), record(0)+record(1))
	c.java.await(t, "kafka-consumer-groups --list", `^data\.lake$`)
	c.java.await(t, describe, `^data.lake events 0 2 5 3 -`)
	c.java.await(t, describe+" --state", `Empty 0`)
	sameLines(t, c.c.consume(t, "events", "data.lake", 1).ok(t), record(2))

	c.java.await(t, "kafka-consumer-groups --reset-offsets --group data.lake --topic events --to-offset 1 --execute", `^data.lake events 0 1\b`)
	sameLines(t, c.java.consume(t, "events", "data.lake", 1).ok(t), record(1))

	c.java.await(t, "kafka-consumer-groups --delete --group data.lake", `was successful`)
	testrun.Eventually(t, "the group is not listed", func() bool {
		return !strings.Contains(c.java.tool(t, "", "kafka-consumer-groups --list").ok(t), "data.lake")
	})
	sameLines(t, c.java.consume(t, "events", "data.lake", 1).ok(t), record(0))
}

// The clients have no timeout that could end these calls within the test's patience.
func (c clients) testUnsupportedFeatures(t *testing.T) {
	c.c.run(t, "", "transaction").complains(t, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED")
	c.java.jvm.run(t, "", "ToolRunner$Transaction", c.bootstrap).complains(t, "TransactionalIdAuthorizationException")

	c.c.create(t, "news", 1).ok(t)
	c.c.consume(t, "news", "modern", 1, "group.protocol=consumer").complains(t, "_FATAL")
	c.java.consume(t, "news", "modern", 1, "group.protocol=consumer").complains(t, "UnsupportedVersionException")
}

func (c clients) testLogin(t *testing.T) {
	t.Setenv("GODDARD_ACCESS_KEY", "root")
	t.Setenv("GODDARD_SECRET_KEY", "secret-of-root")
	c.goddard(t, "", "mqadmin createUser -c DefaultCluster -u shop -p secret-of-shop").ok(t)
	c.goddard(t, "", "topic create salaries").ok(t)
	const record = "h:v\tkey\tvalue\n"
	c.each(t, func(t *testing.T, name string, own, _ client) {
		c.goddard(t, "", "topic create "+name).ok(t)
		c.goddard(t, "", fmt.Sprintf("acl grant shop --produce %s --consume %[1]s --group %[1]s", name)).ok(t)
		login := own.login("shop", "secret-of-shop")
		own.produce(t, name, record, login...).ok(t)
		sameLines(t, own.consume(t, name, name, 1, login...).ok(t), record)

		refusals := map[string][3]string{
			"librdkafka": {"_AUTHENTICATION", "TOPIC_AUTHORIZATION_FAILED", "GROUP_AUTHORIZATION_FAILED"},
			"java":       {"SaslAuthenticationException", "TopicAuthorizationException", "GroupAuthorizationException"},
		}[name]
		own.consume(t, name, name, 1, own.login("shop", "wrong")...).complains(t, refusals[0])
		own.produce(t, "salaries", record, login...).complains(t, refusals[1])
		own.consume(t, name, "others", 1, login...).complains(t, refusals[2])
	})
}

// With the manual's settings, a client works only if it trusts the cluster's CA.
func (c clients) testTLS(t *testing.T, caFile string) {
	page, err := os.ReadFile("../../../docs/develop/kafka.md")
	must(t, err)
	blocks := testmanual.Blocks(string(page), "With access control and TLS")
	c.each(t, func(t *testing.T, name string, own, _ client) {
		block, refusal := blocks[0], "SslAuthenticationException"
		if name == "librdkafka" {
			block, refusal = blocks[1], "certificate verify failed"
		}
		trusting := func(file string) []string {
			text := strings.NewReplacer("ca.pem", file, "SECRET_KEY", "secret-of-shop").Replace(block.Text)
			return strings.Split(strings.TrimSpace(text), "\n")
		}
		record := "h:v\tkey\t" + name + "\n"
		own.produce(t, "orders", record, trusting(caFile)...).ok(t)
		sameLines(t, own.consume(t, "orders", "billing", 1, trusting(caFile)...).ok(t), record)
		own.consume(t, "orders", "billing", 1, trusting(testcert.Authority(t).CertFile)...).complains(t, refusal)
	})
}
