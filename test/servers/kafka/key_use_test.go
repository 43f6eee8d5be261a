// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestRotationKnowsKafkaClients(t *testing.T) { virtual.Test(t, testRotationKnowsKafkaClients) }

func testRotationKnowsKafkaClients(t *testing.T) {
	s := guarded(t)
	s.run("topic create orders -q 1")
	s.addUser("lake", "acl grant lake --produce orders --consume orders --group lake")
	want := func(line, text string) {
		t.Helper()
		var output strings.Builder
		args := append(strings.Fields(line), "-n", s.NameServers()[0])
		cli.Run(cli.WithEnv(t.Context(), s.Env(s.process)), args, strings.NewReader(""), &output, &output)
		if !strings.Contains(output.String(), text) {
			t.Errorf("%s: want %q in:\n%s", line, text, &output)
		}
	}
	wantCode(t, "lake writes", s.dialAs("lake").produce("orders", 0, oneRecord).ErrorCode, nil)
	consumer := s.client(as("lake"), kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("lake"))
	s.poll(consumer, 1)
	want("user activity lake -o json", `"topic":"orders","action":"send","messages":1,`)
	want("user activity lake -o json", `"topic":"orders","action":"read","messages":1,`)
	s.run("user rotate lake")
	time.Sleep(2 * time.Second)
	want("user rotate lake --finish", "clients that still use an old key")

	s.run("user rotate lake --finish --yes")
	time.Sleep(10 * time.Second)
	want("group check lake", "refuses a client of this group")

	s.run("user rotate lake")
	s.Servers[2].Kill()
	time.Sleep(10 * time.Second)
	want("user rotate lake --finish", "are not known")
	want("user activity lake", "are not known")
}
