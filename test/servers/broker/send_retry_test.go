// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A consumer whose send-back has failed sends a copy of the message to its retry topic. If the response is not an
// error, the consumer commits the original. A copy that the next master may lack must therefore get an error.
func TestUnconfirmedSendToRetryTopic(t *testing.T) {
	t.Parallel()
	master := startMaster(t, allowingNoWait)
	topic := master.topic()
	retry := protocol.RetryTopic(master.group())
	master.send(retry, "creates the retry topic", nil)
	master.send(retry, "creates the dead-letter topic", ext{"j": 100})

	// The master now behaves as in a group with controllers whose slaves confirm nothing.
	master.Probe().Role.Probe().SetRelease(store.Release{Wait: true, Keep: true, Timeout: time.Millisecond})
	defer master.Probe().Role.Probe().SetRelease(store.Release{})
	for _, test := range []struct {
		situation  string
		topic      string
		properties string
		failures   int
		want       int32
	}{
		{"a first retry", retry, "WAIT=true DELAY=3", 1, protocol.SystemError},
		{"a retry that has inherited WAIT=false", retry, "WAIT=false DELAY=4", 2, protocol.SystemError},
		{"a dead letter that has inherited WAIT=false", retry, "WAIT=false DELAY=4", 100, protocol.SystemError},
		{"a dead letter that an operator resends", retry, "WAIT=true", 0, protocol.FlushSlaveTimeout},
		{"a normal message", topic, "WAIT=true", 0, protocol.FlushSlaveTimeout},
		{"a normal message with WAIT=false", topic, "WAIT=false", 0, protocol.Success},
	} {
		fields := props(test.properties)
		fields["j"] = test.failures
		if a := master.trySend(test.topic, "x", fields); a.Code != test.want {
			t.Errorf("%s: response %s %q, want %s",
				test.situation, protocol.ResponseName(a.Code), a.Remark, protocol.ResponseName(test.want))
		}
	}
}
