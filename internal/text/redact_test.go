// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package text_test

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/text/redact"
)

func TestURL(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"https://user:secret@otel:4317/v1":                 "https://***@otel:4317/v1",
		"https://token@otel":                               "https://***@otel",
		"user:secret@otel:4317":                            "***@otel:4317",
		"user:a://secret@otel:4317":                        "***@otel:4317",
		"https://user:se/c r@et%@otel":                     "https://***@otel",
		"https://user:sec?ret@otel":                        "https://***",
		"http://list?user=a@b&token=secret":                "http://***",
		"http://list/ns?token=secret&unit=a":               "http://list/ns?token=***&unit=***",
		"http://list/ns?secret":                            "http://list/ns?***",
		"http://list/ns?c2VjcmV0==":                        "http://list/ns?***",
		"https://list/t/9f86d081884c7d65/ns?a=b":           "https://list/t/***/ns?a=***",
		"https://list/bot1:AbCdEfGhIjKlMnOpQ-r":            "https://list/***",
		"http://list/123e4567-e89b-12d3-a456-426614174000": "http://list/***",
		"http://list/ns#secret":                            "http://list/ns#***",
		"s3://b/p?region=eu&secretKey=secret":              "s3://b/p?region=eu&secretKey=***",
		"s3://b?endpoint=http://u:secret@s3":               "s3://***",
		"s3://b?endpoint=http://u%3Asecret%40s3":           "s3://b?endpoint=***",
		"s3://b?endpoint=http://s3?key=secret":             "s3://b?endpoint=***",
	} {
		if got := redact.URL(text); got != want || redact.URL(got) != got {
			t.Errorf("%s: got %s, then %s; want %s", text, got, redact.URL(got), want)
		}
	}
	for _, public := range []string{"", "otel:4317",
		"https://a1b2c3d4e5f6a7b8c9.example/backups-2026/00000000001073741824", "s3://b/9f86d081884c7d65",
		"file:///srv/a@b?c", "s3://b/p?endpoint=http://s3:9000&region=eu"} {
		if got := redact.URL(public); got != public {
			t.Errorf("%s: got %s", public, got)
		}
	}
}

func TestText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`Get "http://u:secret@a/b?t=secret": refused`:  `Get "http://***@a/b?t=***": refused`,
		`list "http://u:sec\"ret@a" is invalid`:        `list "http://***@a" is invalid`,
		"list http://a?t=secret: 404, (s3://k:s@b).":   "list http://a?t=***: 404, (s3://***@b).",
		"client 10.0.0.1@42 uses https://; why? see x": "client 10.0.0.1@42 uses https://; why? see x",
	} {
		if got := redact.Text(text); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestWriterKeepsJSONValid(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	log := slog.New(slog.NewJSONHandler(redact.Writer(&out), nil))
	log.Info(`Get "http://a?t=secret": refused`, "a", `http://a?t=secret\`, "b", "http://u:secret@a\nnext line")
	if got := out.String(); strings.Contains(got, "secret") || !json.Valid([]byte(got)) {
		t.Error(got)
	}
}

func TestHandlerHidesSecretsInEveryPartOfARecord(t *testing.T) {
	t.Parallel()
	const target = "https://user:secret@otel?token=secret"
	parsed, _ := url.Parse(target)
	var out strings.Builder
	log := slog.New(redact.Handler(slog.NewJSONHandler(&out, nil))).With("with", target).WithGroup("g")
	log.Info("cannot reach "+target, "text", target, "err", errors.New(target), "url", parsed, "list", []string{target},
		slog.Group("inner", "text", target), "ports", []int{1, 2})
	got := out.String()
	if strings.Contains(got, "secret") || strings.Count(got, "***@otel") != 7 || !strings.Contains(got, `"ports":[1,2]`) {
		t.Error(got)
	}
}
