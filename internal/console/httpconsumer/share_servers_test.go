// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package httpconsumer

import (
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestWaitingProgramsShareTheMessages(t *testing.T) {
	t.Parallel()
	for name, programs := range map[string][]Program{
		"named":    {{Name: "one", Addr: "10.0.0.1:1"}, {Name: "two", Addr: "10.0.0.1:1"}},
		"nameless": {{Addr: "10.0.0.1:1"}, {Addr: "10.0.0.1:2"}},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			r := start(t, false)
			var receiving sync.WaitGroup
			for _, p := range programs {
				receiving.Go(func() {
					memory := new(metered.FromContext(t.Context()).Reservation())
					got, err := r.a.Receive(t.Context(), Subscription{Group: "G", Topic: "T"}, p, Request{Max: 32, Wait: time.Minute}, memory)
					if err != nil || len(got) != 6 {
						t.Errorf("%v has got %d of 12 messages: %v", p, len(got), err)
					}
				})
			}
			time.Sleep(time.Second / 2)
			var jobs []byte
			for range 12 {
				jobs = message.AppendBatchItem(jobs, message.BatchItem{Body: []byte("job")})
			}
			batch := &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte{}, Batch: true}
			r.ask(&remoting.Command{Code: protocol.SendBatchMessage, Header: batch, Body: jobs})
			receiving.Wait()
		})
	}
}
