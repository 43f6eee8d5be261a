// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A topic name cannot be used to delete or write files outside of the directory of the queues.
func TestTopicNamesThatArePaths(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	beside := filepath.Join(root, "beside")
	if err := os.WriteFile(beside, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := small(filepath.Join(root, "store"))
	s := open(t, cfg)
	put(t, s, msg("orders", 0, "kept"))
	for _, topic := range []string{"..", ".", "", "../..", "../commitlog", "orders/0", "/", "a\x00b", strings.Repeat("x", 256)} {
		if err := s.Deleter().DeleteTopic(topic); err == nil {
			t.Errorf("topic %.20q was deleted", topic)
		}
		o := newOutcome()
		s.Append(msg(topic, 0, "x"), o)
		s.Commit()
		if a := o.wait(t); a.Status != MessageIllegal {
			t.Errorf("a message to topic %.20q: %v, %v", topic, a.Status, a.Err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(beside); err != nil {
		t.Error(err)
	}
	s = open(t, cfg)
	if got := readAll(t, s, "orders", 0, 0); len(got) != 1 {
		t.Errorf("%d messages are left", len(got))
	}
}

// A log that has messages of such a topic, from a server that let them in, does not keep the store from starting.
func TestRecoveryOfTopicNamesThatArePaths(t *testing.T) {
	t.Parallel()
	cfg := small(t.TempDir())
	s := open(t, cfg)
	put(t, s, msg("x_evil", 0, "1"), msg("x_evil", 1, "2"), msg("orders", 0, "kept"))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(cfg.Root, "commitlog", "00000000000000000000")
	log, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, bytes.ReplaceAll(log, []byte("x_evil"), []byte("../../")), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"consumequeue", "checkpoint"} {
		if err := os.RemoveAll(filepath.Join(cfg.Root, name)); err != nil {
			t.Fatal(err)
		}
	}
	var text bytes.Buffer
	s = open(t, cfg, func(d *Deps) { d.Logger = slog.New(slog.NewTextHandler(&text, nil)) })
	if got := readAll(t, s, "orders", 0, 0); len(got) != 1 {
		t.Errorf("%d messages of the other topic", len(got))
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(text.String(), "topic=../../"); n != 1 {
		t.Errorf("%d warnings name the topic:\n%s", n, &text)
	}
}
