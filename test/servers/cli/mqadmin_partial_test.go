// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cli/mqadmin"
	"github.com/goddard-mq/goddard/internal/testcluster/freezer"
)

func TestFrozenBrokerOfAnotherCluster(t *testing.T) {
	t.Parallel()
	c, frozen := startMQAdminCluster(t), freezer.Start(t)
	c.must("updateSubGroup -c DefaultCluster -g NeverStarted")
	all := func(int32) bool { return true }
	frozen.Register(t, c.NameServerText(), "other", "frozen", "Elsewhere", "Far")
	frozen.Freeze(all)
	for _, line := range []string{
		"consumerProgress -g GoldenGroup", "consumerProgress -g NeverStarted -t GoldenTopic", "consumerConnection -g GoldenGroup", "statsAll -t GoldenTopic",
		"cloneGroupOffset -s GoldenGroup -d NeverStarted -t GoldenTopic", "queryMsgById -t GoldenTopic -i " + c.ids[0], "topicStatus -t GoldenTopic",
		"consumerProgress -g NeverStarted",
	} {
		if c.must(line); frozen.Received(all) > 0 {
			t.Fatalf("%s asks the other cluster", line)
		}
	}
	open := func(string) (*admin.Conn, error) {
		return admin.New(admin.Config{NameServers: []string{c.NameServerText()}, Timeout: 3 * time.Second})
	}
	var commands sync.WaitGroup
	for line, want := range map[string]string{
		"consumerProgress": "GoldenGroup", "getConsumerConfig -g GoldenGroup": "broker-a",
		"statsAll": "GoldenGroup", "topicList -c": "GoldenGroup",
	} {
		commands.Go(func() {
			var out strings.Builder
			if err := mqadmin.Run(t.Context(), open, strings.Fields(line), &out); err == nil || !strings.Contains(err.Error(), "frozen") || !strings.Contains(out.String(), want) {
				t.Errorf("%s: %v, want %q in: %s", line, err, want, &out)
			}
		})
	}
	var out strings.Builder
	if err := mqadmin.Run(t.Context(), open, []string{"clusterList"}, &out); err != nil || !strings.Contains(out.String(), "broker-a") {
		t.Errorf("the health check of the name server: %v: %s", err, &out)
	}
	commands.Wait()
}
