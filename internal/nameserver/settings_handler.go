// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"log/slog"
	"slices"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// settingsHandler handles the requests to change and read the settings: 318 and 319.
type settingsHandler struct {
	fs      vfs.FS
	config  *config.Live[Config]
	log     *slog.Logger
	mu      vsync.Mutex // held during a change, including writing the file; guards unsaved
	unsaved config.Unsaved
}

// Limits of one request to change settings: its size, and the log lines about ignored settings.
const (
	maxSettingsBytes = 64 << 10
	maxIgnoredLogged = 10
)

// update changes settings. As in RocketMQ it ignores unknown keys and invalid values and returns SUCCESS, but it logs them.
// Settings that need a restart are saved and listed in the remark of the response.
func (h *settingsHandler) update(x *remoting.Exchange) (*remoting.Command, error) {
	if n := len(x.Request.Body); n > maxSettingsBytes {
		return nil, protocol.Errorf(protocol.SystemError, "the settings have %d bytes, at most %d are allowed", n, maxSettingsBytes)
	}
	properties, err := config.ParseProperties(x.Request.Body)
	if err != nil {
		return nil, &protocol.Error{Code: protocol.SystemError, Remark: "string2Properties error"}
	}
	blackList := h.config.Load().Files.BlackList
	for _, p := range properties {
		if p.Key == "rocketmqHome" || h.config.Fixed(p.Key) || slices.Contains(blackList, p.Key) {
			return nil, &protocol.Error{Code: protocol.NoPermission, Remark: "Can not update config in black list."}
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	var altered []config.KV
	var restart []string
	ignored := 0 // unknown keys and invalid values
	for _, p := range properties {
		known, changed, err := h.config.Set(p.Key, p.Value)
		if err != nil || !known {
			ignored++
		}
		switch {
		case ignored > maxIgnoredLogged && (err != nil || !known):
		case err != nil:
			h.log.Warn("setting not changed: invalid value", "key", p.Key, "value", p.Value, "addr", x.Conn.RemoteAddr(), "err", err)
		case !known:
			h.log.Warn("setting not changed: unknown key", "key", p.Key, "addr", x.Conn.RemoteAddr())
		case changed || h.unsaved.Has(p.Key):
			altered = append(altered, p)
			pending := h.config.Pending(p.Key)
			h.log.Info("setting changed", "key", p.Key, "value", p.Value, "addr", x.Conn.RemoteAddr(), "restart", pending)
			if pending {
				restart = append(restart, p.Key)
			}
		}
	}
	if ignored > maxIgnoredLogged {
		h.log.Warn("more settings not changed: invalid values or unknown keys", "count", ignored-maxIgnoredLogged, "addr", x.Conn.RemoteAddr())
	}
	if len(altered) > 0 {
		if err := h.saveLocked(altered); err != nil {
			return nil, err
		}
	}
	return &remoting.Command{Remark: protocol.SettingsRemark(nil, restart, "")}, nil
}

// ChangeSettings changes settings of the running name server that its configuration file or environment changed. Those that are
// read at the start take effect after a restart.
func (s *Server) ChangeSettings(changes []config.KV) error {
	for _, kv := range changes {
		_, changed, err := s.config.Set(kv.Key, kv.Value)
		if err != nil {
			return err
		}
		if changed {
			s.log.Info("setting changed", "key", kv.Key, "value", kv.Value, "addr", "local", "restart", s.config.Pending(kv.Key))
		}
	}
	return nil
}

// saveLocked saves changed settings in the file configStorePath, which is read at the next start.
func (h *settingsHandler) saveLocked(changes []config.KV) error {
	path := h.config.Load().Files.Settings
	if path == "" {
		return nil
	}
	if err := h.unsaved.Save(h.fs, path, changes); err != nil {
		h.log.Error("cannot save changed settings: they are lost at the next restart", "err", err)
		return err
	}
	return nil
}

func (h *settingsHandler) get(*remoting.Exchange) (*remoting.Command, error) {
	return &remoting.Command{Body: []byte(config.FormatProperties(config.List(h.config.Configured())))}, nil
}
