// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
)

// If no broker has accepted a change, an unreadable entry does not matter. A warning would only distract from the error.
func TestUnreadableOrderConfIsReportedOnlyAfterAChange(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var notices []string
	conn, err := admin.New(admin.Config{
		NameServers: []string{"127.0.0.1:1"},
		Dial:        func(context.Context, string) (net.Conn, error) { return nil, errors.New("no network") },
		Notice: func(text string) {
			mu.Lock()
			defer mu.Unlock()
			notices = append(notices, text)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	warnsAfter := func(changed ...admin.Broker) bool {
		order := OrderConfOf(t.Context(), conn, "orders")
		if err := order.Follow(t.Context(), changed, func(admin.Broker) int32 { return 4 }, true); err != nil {
			t.Fatal(err)
		}
		mu.Lock()
		defer mu.Unlock()
		return slices.ContainsFunc(notices, func(text string) bool { return strings.Contains(text, "cannot check whether") })
	}
	if warnsAfter() {
		t.Error("a change that all brokers have refused gave a warning")
	}
	if !warnsAfter(admin.Broker{Name: "broker-a"}) {
		t.Error("a change that was applied gave no warning")
	}
}
