// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clientsql

import (
	"testing"

	"github.com/goddard-mq/goddard/client"
)

// Inboxes store hashes of these texts, so the texts must never change.
func TestByKeys(t *testing.T) {
	t.Parallel()
	for _, keys := range [][]string{{"customer-7", "order-1"}, {"order-1", "customer-7"}, {"order-1", "customer-7", "order-1"}} {
		if got := ByKeys(client.NewReceived(&client.Message{Keys: keys})); got != "customer-7 order-1" {
			t.Errorf("keys %q: got %q", keys, got)
		}
	}
	if m := client.NewReceived(&client.Message{}); ByKeys(m) != " "+m.ID {
		t.Errorf("without keys: got %q", ByKeys(m))
	}
}

func TestByIDTellsApartMessagesWithOneKey(t *testing.T) {
	t.Parallel()
	created := client.NewReceived(&client.Message{Keys: []string{"1001"}})
	paid := client.NewReceived(&client.Message{Keys: []string{"1001"}})
	created.ID, paid.ID = "A", "B"
	if ByID(created) != " A" || ByID(paid) != " B" {
		t.Errorf("got %q and %q", ByID(created), ByID(paid))
	}
}
