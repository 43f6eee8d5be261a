// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package httpconsumer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var letters = protocol.DeadLetterTopic("G")

// makeLetter lets group G fail on a message until it is a dead letter.
func (r *rig) makeLetter() {
	r.send(0, "m")
	for attempt := 1; attempt <= 3; attempt++ {
		r.answer(r.a, nil, r.gets(r.a, fmt.Sprint("m#", attempt)), 0)
	}
	time.Sleep(5 * time.Minute) // The program leaves the group.
	r.hasDeadLetter("m")
}

func (r *rig) hasNoSecondLetter() {
	r.Helper()
	time.Sleep(time.Minute)
	if m, err := messageadmin.InQueue(r.Context(), r.a.admin, r.broker, letters, 0, 1); err == nil {
		r.Errorf("%s has returned to its own topic", m.Body)
	}
}

func TestProgramRetriesADeadLetter(t *testing.T) {
	t.Parallel()
	for _, orderly := range []bool{false, true} {
		virtual.Run(t, fmt.Sprint("orderly=", orderly), func(t *testing.T) {
			r := start(t, orderly)
			r.makeLetter()
			for attempt := 1; attempt <= 3; attempt++ {
				memory := metered.FromContext(r.Context()).Reservation()
				got, err := r.a.Receive(r.Context(), Subscription{Group: "G", Topic: letters}, Program{}, Request{Max: 1, Wait: time.Minute}, &memory)
				if err != nil || len(got) != 1 || got[0].Attempt != attempt {
					t.Fatalf("attempt %d: %+v, %v", attempt, got, err)
				}
				r.answer(r.a, nil, []string{got[0].Receipt}, 0)
			}
			r.hasNoSecondLetter()
		})
	}
}

func TestPullConsumerRetriesADeadLetter(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]client.ConsumerOption{"concurrent": nil, "orderly": {client.Orderly(time.Second)}} {
		for _, group := range []string{"alerts", "G"} {
			virtual.Run(t, name+" "+group, func(t *testing.T) {
				r := start(t, false)
				r.makeLetter()
				seen := make(chan string, 100)
				handle := func(_ context.Context, m *client.Received) error {
					seen <- fmt.Sprint(m.Topic, " ", m.Message().Topic, " ", m.Attempt)
					return errors.New("no")
				}
				c, err := client.NewConsumer(group, append([]client.ConsumerOption{
					r.servers, client.MaxAttempts(3), client.Subscribe(letters, client.Filter{}, handle),
				}, options...)...)
				r.must(err)
				r.must(c.Start(r.Context()))
				time.Sleep(5 * time.Minute)
				r.must(c.Close())
				if len(seen) != 3 {
					t.Fatalf("%d attempts, want 3", len(seen))
				}
				for attempt := 1; attempt <= 3; attempt++ {
					if got, want := <-seen, fmt.Sprint(letters, " T ", attempt); got != want {
						t.Errorf("got %q, want %q", got, want)
					}
				}
				r.hasNoSecondLetter()
				_, err = messageadmin.InQueue(r.Context(), r.a.admin, r.broker, protocol.DeadLetterTopic(group), 0, 0)
				r.must(err)
			})
		}
	}
}
