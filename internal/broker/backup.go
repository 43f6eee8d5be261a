// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// BEGIN_BACKUP (900400), READ_BACKUP (900401): Goddard only. They return all messages and secret keys, so they need the rights of a server.

import (
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/replica/backupsource"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// backupHandler serves the requests listed above.
type backupHandler struct {
	source *backupsource.Source
	gate   router.Gate
}

func (b *Broker) backupRoutes(d *Deps) []router.Route {
	snapshots := backupsource.New(backupsource.Deps{
		FS: d.FS, Root: b.cfg.Load().Store.Root, Store: b.store, State: b.state, Topics: b.topics, Metadata: d.Metadata, Tier: b.tier,
		ReadSegment: b.tier.Compactor.ReadSegment,
		Leads:       func() bool { return b.role.Leads() && !b.role.Settling() && b.role.Isolation() == nil },
		Describe: func(s *protocol.BackupSnapshot) (err error) {
			cfg := b.cfg.Load()
			s.Version, s.Format, s.FileBytes, s.Settings = d.Version, b.format.Stored(), cfg.Store.LogFileBytes, map[string]string{}
			for _, key := range protocol.BackupSettings {
				s.Settings[key], _ = config.Get(cfg, key)
			}
			s.AccessControl = new(b.gate.Guard != nil && !b.gate.Guard.LogOnly())
			s.Changed, err = b.sharing.settings.Unshared()
			return err
		},
	})
	h, access := backupHandler{snapshots, b.Gate()}, router.Internal.On(router.Cluster)
	return []router.Route{
		{Code: protocol.BeginBackup, Name: "begin backup", Access: access, Handle: h.begin, Pool: b.pools.backup},
		{Code: protocol.ReadBackup, Name: "read backup", Access: access, Handle: h.read, Pool: b.pools.backup},
	}
}

func (h backupHandler) begin(x *remoting.Exchange) (*remoting.Command, error) {
	ctx, cancel := whileConnected(x.Conn)
	defer cancel()
	s, err := h.source.Begin(ctx)
	if err != nil {
		return nil, err
	}
	return jsonAnswer(s), nil
}

func (h backupHandler) read(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ReadBackupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := h.checkPart(x, &req); err != nil {
		return nil, err
	}
	ctx, cancel := whileConnected(x.Conn)
	defer cancel()
	data, next, err := h.source.Read(ctx, &req)
	if err != nil {
		return nil, err
	}
	return &remoting.Command{Header: header.Of(protocol.ReadBackupResponse{Next: next}), Body: data}, nil
}

// checkPart returns an error if the caller may not read the secrets in a part, also if other refusals are only logged.
func (h backupHandler) checkPart(x *remoting.Exchange, req *protocol.ReadBackupHeader) error {
	if req.Part == protocol.BackupSecrets && h.gate.Guard == nil && !h.source.HasSecretKeys() {
		req.Part = protocol.BackupPasswords // the same, except for a key that is created meanwhile
	}
	switch req.Part {
	case protocol.BackupSecrets:
		return h.gate.CheckSecretKeys(h.gate.Caller(x), x.Conn.IsLocal(), "read the secret keys of users")
	case protocol.BackupPasswords:
		return h.gate.Check(h.gate.Caller(x), router.Manage.On(router.Cluster), "read the secret keys of users")
	}
	return nil
}
