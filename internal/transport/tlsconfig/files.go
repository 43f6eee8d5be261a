// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// file is a path, and the setting or flag that names it.
type file struct{ setting, path string }

func (f file) String() string { return f.setting + "=" + f.path }

// watched is a value that is parsed from files, and again when they change. The files are read when the value is needed, at most once
// per interval. Their contents are compared, because a Kubernetes Secret changes by a link, and copies can keep the time of a file.
type watched[T any] struct {
	files []file
	parse func(texts [][]byte) (*T, error)
	// accept, if set, returns an error if a new value must not replace the current one. doubt, if set, returns a warning about a value, or "".
	accept   func(current, next *T) error
	doubt    func(*T) string
	interval time.Duration
	log      *slog.Logger

	value vsync.Pointer[T] // the last valid value; nil: there was none

	mu     sync.Mutex // held while the files are read
	read   time.Time
	texts  [][]byte // of value
	broken faultlog.Fault
	warned string // the last result of doubt
}

// load reads the files, and reports whether the value has changed.
func (w *watched[T]) load[_ vsync.OnUse]() (changed bool, err error) {
	w.read = time.Now()
	texts := make([][]byte, len(w.files))
	for i, f := range w.files {
		if texts[i], err = textfile.ReadKey(f.path); err != nil {
			return false, fmt.Errorf("%s: %w", f.setting, err)
		}
	}
	if slices.EqualFunc(texts, w.texts, bytes.Equal) {
		return false, nil
	}
	value, err := w.parse(texts)
	if current := w.value.Load(); err == nil && current != nil && w.accept != nil {
		err = w.accept(current, value)
	}
	if err != nil {
		return false, fmt.Errorf("%s: %w", w.names(), err)
	}
	w.texts = texts
	w.value.Store(value)
	return true, nil
}

func (w *watched[T]) names[_ vsync.OnUse]() string {
	var names []string
	for _, f := range w.files {
		names = append(names, f.String())
	}
	return strings.Join(names, ", ")
}

// get returns the last valid value, or nil. w may be nil. While a caller reads the files, others get the old value.
func (w *watched[T]) get[_ vsync.OnUse]() *T {
	if w == nil {
		return nil
	}
	if w.mu.TryLock() {
		defer w.mu.Unlock()
		if time.Since(w.read) >= w.interval {
			w.reloadLocked()
		}
	}
	return w.value.Load()
}

func (w *watched[T]) reloadLocked[_ vsync.OnUse]() {
	switch changed, err := w.load(); {
	case err != nil:
		w.broken.FailedBecause(w.log, slog.LevelWarn, "cannot use the files for TLS; the certificates stay as they are", err)
	case changed:
		w.log.Info("new files for TLS loaded", "files", w.names())
	}
	if warning := w.newWarning(); warning != "" {
		w.log.Warn(warning)
	}
}

// newWarning returns the warning about the current value, unless the last call has returned it. w may be nil.
func (w *watched[T]) newWarning[_ vsync.OnUse]() string {
	if w == nil || w.doubt == nil || w.value.Load() == nil {
		return ""
	}
	old := w.warned
	if w.warned = w.doubt(w.value.Load()); w.warned == old || w.warned == "" {
		return ""
	}
	return w.files[0].String() + ": " + w.warned
}
