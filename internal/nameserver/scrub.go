// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"fmt"
	"log/slog"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// Scrub verifies the files of the name server, and writes them again if they are damaged or have no checksum.
func (s *Server) Scrub() []statefile.Finding {
	return []statefile.Finding{s.kv.scrub(), s.redirector.scrub(), s.settings.scrub(), s.knownGroups.scrub()}
}

func (k *kvConfig) scrub() statefile.Finding {
	if k.path == "" {
		return statefile.Finding{}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.file().Scrub(func() error {
		_, content := newKVSnapshot(k.now.Load().tables)
		return k.file().Write(content)
	})
}

func (r *redirector) scrub() statefile.Finding {
	if r.path == "" {
		return statefile.Finding{}
	}
	r.writing.Lock()
	defer r.writing.Unlock()
	return r.file().Scrub(func() error {
		return r.file().Write(javajson.Marshal(&r.now.Load().Redirect, javajson.Bare))
	})
}

func (h *settingsHandler) scrub() statefile.Finding {
	h.mu.Lock()
	defer h.mu.Unlock()
	return config.ScrubSealedChanges(h.fs, h.config.Load().Files.Settings)
}

// replaceKV sets damaged key-value settings aside, and returns empty ones, which the metadata of the cluster will fill.
// damage is the error of openKV.
func replaceKV(fsys vfs.FS, path string, log *slog.Logger, damage error) (*kvConfig, error) {
	if err := statefile.SetAside(fsys, path); err != nil {
		return nil, fmt.Errorf("%w; %w", damage, err)
	}
	log.Warn("the key-value settings and their backup are damaged, so the name server takes those of the cluster",
		"file", path, events.Health.Attr())
	return openKV(fsys, path, log)
}

// acceptEdits makes the files valid that an operator has edited while the name server was stopped.
func acceptEdits(fsys vfs.FS, files *FileConfig, log *slog.Logger) error {
	if files.KV != "" {
		kv := kvConfig{fs: fsys, path: files.KV}
		if err := kv.file().AcceptEdit(new(kvFile).decode, log); err != nil {
			return err
		}
	}
	if files.Settings == "" {
		return nil
	}
	return config.AcceptEdit(fsys, files.Settings, log)
}
