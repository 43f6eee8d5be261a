// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redact

import (
	"context"
	"fmt"
	"log/slog"
)

// Handler returns a log handler that applies Text to the message and to all attributes of a record, and then passes
// the record to next.
func Handler(next slog.Handler) slog.Handler { return handler{next} }

type handler struct{ next slog.Handler }

func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.next.Enabled(ctx, level)
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	shown := slog.NewRecord(r.Time, r.Level, Text(r.Message), r.PC)
	for attr := range r.Attrs {
		shown.AddAttrs(hideAttr(attr))
	}
	return h.next.Handle(ctx, shown)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.next.WithAttrs(hideAttrs(attrs))}
}

func (h handler) WithGroup(name string) slog.Handler { return handler{h.next.WithGroup(name)} }

func hideAttrs(attrs []slog.Attr) []slog.Attr {
	shown := make([]slog.Attr, len(attrs))
	for i, attr := range attrs {
		shown[i] = hideAttr(attr)
	}
	return shown
}

// hideAttr returns an attribute without secrets. An attribute that has none keeps its type, because other handlers
// look for certain types.
func hideAttr(attr slog.Attr) slog.Attr {
	var text string
	switch value := attr.Value.Resolve(); value.Kind() {
	case slog.KindGroup:
		return slog.Attr{Key: attr.Key, Value: slog.GroupValue(hideAttrs(value.Group())...)}
	case slog.KindString:
		text = value.String()
	case slog.KindAny:
		text = fmt.Sprintf("%+v", value.Any())
	}
	if shown := Text(text); shown != text {
		return slog.String(attr.Key, shown)
	}
	return attr
}
