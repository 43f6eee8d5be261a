// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"io"
	"log/slog"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/text/redact"
)

// NewLogger returns the logger of a server. level is debug, info, warn or error; format is text or json.
func NewLogger(w io.Writer, level, format string) (*slog.Logger, error) {
	var options slog.HandlerOptions
	switch level {
	case "debug":
		options.Level = slog.LevelDebug
	case "info":
		options.Level = slog.LevelInfo
	case "warn":
		options.Level = slog.LevelWarn
	case "error":
		options.Level = slog.LevelError
	default:
		return nil, command.Usagef("--log-level=%s: want debug, info, warn or error", level)
	}
	switch format {
	case "text":
		return slog.New(redact.Handler(slog.NewTextHandler(w, &options))), nil
	case "json":
		return slog.New(redact.Handler(slog.NewJSONHandler(w, &options))), nil
	}
	return nil, command.Usagef("--log-format=%s: want text or json", format)
}
