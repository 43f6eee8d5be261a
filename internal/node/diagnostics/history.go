// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnostics

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/text/redact"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// The file is written at most once per savePause, and after a failure again after retryPause.
const (
	savePause  = time.Second
	retryPause = 30 * time.Second
)

// historyFile is the content of the file.
type historyFile struct {
	Running bool           `json:"running"` // false after an orderly stop
	Events  []events.Event `json:"events"`
}

// History is the event log of a process with its file. No fault of the file stops the server.
//
// The events are not replicated through raft, because the most important events happen while raft has no leader and
// cannot replicate. Also, servers without controllers do not run raft, but must still save their events.
type History struct {
	*events.Log
	Logger *slog.Logger // through which the process must log

	fsys    vfs.FS
	path    string
	crashed bool   // the previous run
	stop    func() // ends keepSaved; nil before Started

	saving  vsync.Mutex // is held while the file is written or verified, and guards running
	running bool        // the last call of save was not that of Close
}

// OpenHistory reads the events of earlier runs. It changes nothing on disk. With an empty path, events are kept in memory only.
func OpenHistory(fsys vfs.FS, path string, now func() time.Time, log *slog.Logger) *History {
	var earlier historyFile
	if path != "" {
		_, err := statefile.Sealed{FS: fsys, Path: path}.Read(func(data []byte) error {
			var f historyFile
			err := json.Unmarshal(data, &f)
			if err == nil {
				earlier = f
			}
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			log.Warn("cannot read the events of earlier runs; the server starts without them", "err", err)
		}
	}
	h := &History{Log: events.NewLog(now, earlier.Events), fsys: fsys, path: path, crashed: earlier.Running}
	h.Logger = slog.New(redact.Handler(h.Handler(log.Handler())))
	return h
}

// record adds an event that needs no log line, because the command prints its own.
func (h *History) record(level slog.Level, text string, args ...any) {
	slog.New(h.Handler(slog.DiscardHandler)).Log(context.Background(), level, text, append(args, events.Server.Attr())...)
}

// Started records the start, and saves events from now on. The caller must hold the locks of the data directory.
func (h *History) Started(version string) {
	if h.crashed {
		h.record(slog.LevelWarn, "server started after a crash, kill or power failure", "version", version)
	} else {
		h.record(slog.LevelInfo, "server started", "version", version)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		h.keepSaved(ctx)
	}()
	h.stop = func() {
		cancel()
		<-ended
	}
}

func (h *History) keepSaved(ctx context.Context) {
	var failed faultlog.Fault
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.Changed():
		}
		for err := h.save(true); err != nil; err = h.save(true) {
			failed.FailedBecause(h.Logger, slog.LevelWarn, "cannot save the events of this server, retrying", err)
			if !sleep.For(ctx, retryPause) {
				return
			}
		}
		if !sleep.For(ctx, savePause) {
			return
		}
	}
}

// Close records the stop and saves the events. It does nothing if the server has not started.
func (h *History) Close() {
	if h.stop == nil {
		return
	}
	h.stop()
	h.record(slog.LevelInfo, "server stopped")
	if err := h.save(false); err != nil {
		h.Logger.Warn("cannot save the last events of this server; its next start will report a crash", "err", err)
	}
}

func (h *History) save(running bool) error {
	if h.path == "" {
		return nil
	}
	h.saving.Lock()
	defer h.saving.Unlock()
	h.running = running
	return h.saveLocked()
}

func (h *History) saveLocked() error {
	data, err := json.Marshal(historyFile{h.running, h.All()})
	if err = cmp.Or(err, h.fsys.MkdirAll(filepath.Dir(h.path))); err != nil {
		return err
	}
	return h.file().Write(data)
}

func (h *History) file() statefile.Sealed { return statefile.Sealed{FS: h.fsys, Path: h.path} }

// Scrub verifies the file, and writes it again from memory if it is damaged. It does nothing before the first save, or
// after Close.
func (h *History) Scrub() statefile.Finding {
	h.saving.Lock()
	defer h.saving.Unlock()
	if !h.running {
		return statefile.Finding{}
	}
	return h.file().Scrub(h.saveLocked)
}
