// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package e2e

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A mirror at 80 ms copies faster than one part for each round trip, which is 50 MiB/s. Its promotion needs no round
// trip for each topic.
func TestFarMirror(t *testing.T) { virtual.Test(t, testFarMirror) }

func testFarMirror(t *testing.T) {
	const roundTrip, mebibytes, topics = 80 * time.Millisecond, 192, 2000
	site := testsite.New(t)
	source, standby := testsite.Host(0)+":9876", testsite.Host(1)+":9876"
	operator := site.Process("10.9.0.1")
	goddard := func(line, input string) {
		t.Helper()
		var out strings.Builder
		if cli.Run(cli.WithEnv(t.Context(), site.Env(operator)), strings.Fields(line), strings.NewReader(input), &out, &out) != 0 {
			t.Fatalf("goddard %s:\n%s", line, &out)
		}
	}
	site.Start(strings.Fields("server --console=false --set brokerName=a --set mappedFileSizeCommitLog=67108864")...)
	time.Sleep(10 * time.Second)
	definitions := "topics:\n"
	for i := range topics {
		definitions += fmt.Sprintf("  - {name: t%d, queues: 1}\n", i)
	}
	goddard("cluster apply - -n "+source, definitions)
	producer, err := client.NewProducer(client.NameServers(source), client.Dialer(operator.Dial), client.ClientIP(operator.Host()))
	if err != nil {
		t.Fatal(err)
	}
	body := make([]byte, 1<<20)
	_, _ = rand.Read(body)
	for range mebibytes {
		if _, err := producer.Send(t.Context(), &client.Message{Topic: "t0", Body: body}); err != nil {
			t.Fatal(err)
		}
	}
	_ = producer.Close()

	defer site.Slow(virtual.Around(testsite.Host(0)), virtual.Link{Delay: roundTrip / 2})()
	site.Start(strings.Fields("server --console=false --mirror " + source)...)
	conns := remoting.NewClient(nil, operator.Dial, remoting.DefaultConfig())
	defer func() { _ = conns.Close() }()
	// await returns when the copy has a property.
	await := func(what string, done func(protocol.MirrorGroup) bool) time.Time {
		t.Helper()
		for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(10 * time.Millisecond) {
			var status protocol.MirrorStatus
			resp, err := conns.Call(t.Context(), standby, &remoting.Command{Code: protocol.GetMirrorStatus})
			if err == nil && json.Unmarshal(resp.Body, &status) == nil && len(status.Groups) > 0 && done(status.Groups[0]) {
				return time.Now()
			}
		}
		t.Fatalf("the mirror does not %s:\n%s", what, site.Servers[1].Output())
		return time.Time{}
	}
	const measured = 128
	from := await("begin", func(g protocol.MirrorGroup) bool { return g.LogEnd >= (mebibytes-measured)<<20 })
	to := await("catch up", func(g protocol.MirrorGroup) bool { return g.LogEnd >= mebibytes<<20 })
	rate := measured / to.Sub(from).Seconds()
	t.Logf("the mirror copies %.0f MiB/s", rate)
	if rate < 200 {
		t.Error("want at least 200 MiB/s")
	}

	began := await("follow", func(g protocol.MirrorGroup) bool { return g.State == protocol.MirrorFollowing })
	goddard("mirror promote --settle 0 --yes -n "+standby, "")
	took := time.Since(began) / roundTrip
	t.Logf("the promotion takes %d round trips", took)
	if took > 100 {
		t.Error("want at most 100 round trips")
	}
}
