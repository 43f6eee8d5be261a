// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
)

func TestSearchesWaitTheirTurn(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 4}, nil)
	for range 4 {
		r.must("POST", "/topics/orders/messages", map[string]any{"body": strings.Repeat("order ", 10_000), "keys": "4711"}, nil)
	}
	for range messageops.MaxSearches {
		r.console.Searches <- struct{}{}
	}
	var searching sync.WaitGroup
	defer searching.Wait()
	for i := range 10 {
		searching.Go(func() {
			var list messageops.MessageList
			query := []string{"topic=orders&text=order", "key=4711"}[i%2]
			if status, text := r.call("GET", "/messages?"+query, nil, &list); status != http.StatusOK || len(list.Messages) != 4 {
				t.Errorf("%s: %d %.200s", query, status, text)
			}
		})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := messageops.FindMessages(ctx, &api.Call{Services: r.console.Services}, &messageops.MessagePageQuery{Topic: "orders"}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a search without a turn: %v", err)
	}
	for range messageops.MaxSearches {
		<-r.console.Searches
	}
}
