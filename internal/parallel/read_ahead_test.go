// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package parallel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestReadAheadPassesALoneValueAndKeepsErrorsInPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		passed := make(chan struct{})
		input := func(yield func(int, error) bool) {
			yield(1, nil)
			<-passed
			_ = yield(2, nil) && yield(3, nil) && yield(0, io.EOF) && yield(4, nil)
		}
		got := ""
		for values, err := range ReadAhead(t.Context(), input, func(int) int { return 1 }) {
			if got == "" {
				close(passed)
				synctest.Wait()
			}
			got += fmt.Sprint(values, err, ";")
		}
		if want := "[1] <nil>;[2 3] <nil>;[] EOF;[4] <nil>;"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestReadAheadIsLimited(t *testing.T) {
	t.Parallel()
	for size, limit := range map[int]int{1: aheadItems + 1, aheadBytes / 4: 5} {
		synctest.Test(t, func(t *testing.T) {
			var read atomic.Int64
			endless := func(yield func(int, error) bool) {
				for yield(int(read.Add(1)), nil) {
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var last error
			for values, err := range ReadAhead(ctx, endless, func(int) int { return size }) {
				synctest.Wait()
				if ahead := int(read.Load()) - len(values); err == nil && ahead != limit {
					t.Errorf("values of %d bytes: %d are read ahead, want %d", size, ahead, limit)
				}
				last = err
				cancel()
			}
			if !errors.Is(last, context.Canceled) {
				t.Errorf("the last step has the error %v", last)
			}
		})
	}
}
