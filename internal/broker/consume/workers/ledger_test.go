// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package workers

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestLedger(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l ledger
		var answers []string
		claim := func(broker string, held, want int32, wait bool) {
			h := &protocol.CreditHeader{ConsumerGroup: "G", MemberID: "m", Broker: broker, Limit: 3, Held: held, Want: want, Wait: wait}
			l.claim(h, func(granted int) { answers = append(answers, fmt.Sprint(broker, granted)) })
		}
		expect := func(step, want string) {
			t.Helper()
			l.mu.Lock()
			defer l.mu.Unlock()
			if got := strings.Join(answers, " "); got != want {
				t.Fatalf("%s: the answers are %q, want %q", step, got, want)
			}
			answers = nil
		}
		claim("a", 0, 32, false)
		claim("b", 0, 32, false)
		expect("the limit", "a3 b0")
		claim("b", 0, 32, true)
		claim("a", 3, 32, true)
		expect("both wait", "")
		claim("a", 2, 32, true)
		expect("b has waited longer", "a0 b1")
		time.Sleep(repeatAfter)
		claim("a", 2, 32, true)
		time.Sleep(forgetAfter - repeatAfter + time.Second)
		expect("b has failed", "a0 a1")
		claim("a", 0, 0, false)
		expect("the end", "a0")
		if len(l.accounts) > 0 {
			t.Error("the account is kept")
		}
	})
}
