// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"iter"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
)

// AllMessages reads aheadSpans spans at a time, and keeps up to aheadPages reads of each. A read has 256 KiB by default,
// or one larger message.
const aheadSpans, aheadPages = 6, 6

// readPage is the result of one read.
type readPage struct {
	msgs []*Stored
	err  error
}

// AllMessages is like Messages, for a command that reads the spans to their ends. It reads ahead on several goroutines,
// so that the round trips overlap. The functions in the Selection are called concurrently.
func (sel *Selection) AllMessages(ctx context.Context, a *admin.Conn, spans []topicadmin.QueueSpan) iter.Seq2[*Stored, error] {
	return func(yield func(*Stored, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var readers []<-chan readPage
		for i := range spans {
			for len(readers) < min(i+aheadSpans, len(spans)) {
				readers = append(readers, sel.readAhead(ctx, a, spans[len(readers)]))
			}
			for page := range readers[i] {
				if page.err != nil {
					yield(nil, page.err)
					return
				}
				for _, m := range page.msgs {
					if !yield(m, nil) {
						return
					}
				}
			}
			if err := ctx.Err(); err != nil { // The reader may have stopped early.
				yield(nil, err)
				return
			}
		}
	}
}

// readAhead returns a channel with the pages of a span. It is closed after the last one, or when ctx has ended.
func (sel *Selection) readAhead(ctx context.Context, a *admin.Conn, s topicadmin.QueueSpan) <-chan readPage {
	read := make(chan readPage, aheadPages)
	go func() {
		defer close(read)
		for msgs, err := range sel.pages(ctx, a, s, nil, nil) {
			select {
			case read <- readPage{msgs, err}:
			case <-ctx.Done():
				return
			}
		}
	}()
	return read
}
