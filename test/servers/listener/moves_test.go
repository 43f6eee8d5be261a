// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// sendOrdered sends to one broker group until ctx ends, and like Java's ordered sends never tries again.
func (s *site) sendOrdered(ctx context.Context, addr, group string, version int32, pause time.Duration) {
	cfg := remoting.DefaultConfig()
	cfg.Version = version
	cfg.Language = remoting.LanguageJava
	conns := remoting.NewClient(nil, s.client.Dial, cfg)
	defer func() { _ = conns.Close() }()
	for failures := 0; failures < 3 && sleep.For(ctx, pause); {
		call, cancel := context.WithTimeout(s.t.Context(), 3*time.Second)
		resp, err := conns.Call(call, addr, send(group, "x"))
		cancel()
		if err == nil && resp.Code != ok {
			err = fmt.Errorf("code %d, %s", resp.Code, resp.Remark)
		}
		if err != nil {
			failures++
			s.t.Errorf("%s: version %d sends to %s through %s: %v", time.Now().Format(time.StampMilli), version, group, addr, err)
		}
	}
}

func TestMovesFailNoOrderedSend(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSite(t)
		args := strings.Fields("server --console=false --set mappedFileSizeCommitLog=16777216 --listener " + outside)
		s.StartCluster(3, append(args, "--replicas", "2", "--groups", "3")...)
		s.behind.Store(s.Servers[0])
		time.Sleep(settleTime)
		s.run("topic create orders --queues 1")
		s.Start(append(args, "--join", testsite.Host(0))...)
		time.Sleep(settleTime)
		sending, stop := context.WithCancel(t.Context())
		var senders sync.WaitGroup
		for i, group := range groupNames {
			for n := range 2 {
				for v, version := range []int32{407, 501} {
					pause := time.Duration(40+7*i+3*n+v) * time.Millisecond
					senders.Go(func() { s.sendOrdered(sending, testsite.Host(n)+":9880", group, version, pause) })
				}
			}
		}
		for _, line := range []string{"cluster rebalance --yes", "cluster remove " + testsite.Host(2) + ":9876 --yes"} {
			time.Sleep(time.Second)
			s.run(line)
			time.Sleep(3 * time.Second)
		}
		stop()
		senders.Wait()
	})
}
