// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// stuck is a Bucket like a network file system whose server is away: its calls ignore their context.
type stuck struct {
	entered func()
	release <-chan struct{}
}

func (s stuck) wait() error {
	s.entered()
	<-s.release
	return errors.New("released")
}

func (s stuck) Put(context.Context, string, []byte) error                     { return s.wait() }
func (s stuck) Delete(context.Context, string) error                          { return s.wait() }
func (s stuck) List(context.Context, string, func(string, int64) error) error { return s.wait() }
func (s stuck) Read([]byte) (int, error)                                      { return 0, s.wait() }

func (s stuck) Get(_ context.Context, name string, _, _ int64) (io.ReadCloser, error) {
	if name == "opens" {
		return io.NopCloser(s), nil
	}
	return nil, s.wait()
}

func TestCallsEndWithTheirContextAlthoughTheDirectoryHangs(t *testing.T) {
	t.Parallel()
	read := func(name string) func(context.Context, *Archive) error {
		return func(ctx context.Context, a *Archive) error { _, err := a.ReadBytes(ctx, name, Span{0, 1}); return err }
	}
	for name, call := range map[string]func(context.Context, *Archive) error{
		"put":    func(ctx context.Context, a *Archive) error { return a.put(ctx, "x", nil) },
		"delete": func(ctx context.Context, a *Archive) error { return a.Delete(ctx, "x") },
		"list":   func(ctx context.Context, a *Archive) error { return a.List(ctx, "", nil) },
		"open":   read("x"),
		"read":   read("opens"),
	} {
		ctx, cancel := context.WithCancel(t.Context())
		if err := call(ctx, New(abandoning{stuck{cancel, t.Context().Done()}}, "stuck")); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", name, err)
		}
		cancel()
	}
}

func TestDirectoryIsNamedAbsolutely(t *testing.T) {
	t.Parallel()
	home, err := os.UserHomeDir()
	if err != nil {
		t.Skipf("needs a home directory: %v", err)
	}
	here, _ := os.Getwd()
	for text, want := range map[string]string{
		"file://~/z": filepath.Join(home, "z"), "file://~": home, "file://tmp/x/": filepath.Join(here, "tmp", "x"), "file://./~": filepath.Join(here, "~"),
		"file://" + here: here,
	} {
		l, err := Parse(text)
		if again, _ := Parse(l.String()); err != nil || l.dir != want || again != l || l.String()[:8] != "file:///" {
			t.Errorf("%s is %s in %s, %v", text, l, l.dir, err)
		}
	}
	if _, err := Parse("file://~other/z"); err == nil {
		t.Error("the home directory of another user is taken for a relative one")
	}
}
