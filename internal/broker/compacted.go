// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// READ_COMPACTED (901400): Goddard only.

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// createCompactor adds the compacted topics to the list of tables.
func (b *Broker) createCompactor(_ context.Context, d *Deps) error {
	c := compact.New(compact.Deps{
		Logger: b.log, Files: compactfile.Files{FS: d.FS, Root: b.cfg.Load().Store.Root}, Topics: b.topics, CopyAgain: b.state.CopyAgain,
		Config: func() *compact.Config { return &b.shares.Load().Compaction },
		Others: b.otherCompactors,
	})
	b.tier.Compactor = c
	b.state.Add(state.Component{
		Name: protocol.PendingCompacted, Files: []string{compactfile.CatalogName},
		Kind: compactedKind, Apply: func([]byte, int64) error { return nil }, Run: b.raiseFormatForCompaction,
		Open: func() error { return c.Open(b.store) }, Flush: c.Flush, Close: c.Flush, Lead: c.Lead, RemoveTopic: c.RemoveTopic, RemoveBefore: c.RemoveBefore,
		CaughtUp: func(ctx context.Context, m state.Master) error { return c.Fetch(ctx, m) }, Incomplete: c.Incomplete,
		Pending: c.Messages, // they never expire, so the removal of the group would lose them
		Rebuild: func() error { return errors.New("the compacted messages that this catalog lacks would be deleted") },
		Backup: func(to *state.Backup) {
			if catalog := c.Snapshot(); catalog != nil {
				to.Files[compactfile.CatalogName] = catalog
			}
		},
		FreesSpace: func(kind string) bool { return kind == statelog.Topic && c.Keeping() }, // the topic may be deleted
	})
	return nil
}

// otherCompactors returns the other brokers of the group.
func (b *Broker) otherCompactors(ctx context.Context) ([]compact.Master, error) {
	peers, err := b.role.Peers(ctx)
	others := make([]compact.Master, len(peers))
	for i, peer := range peers {
		others[i] = peer
	}
	return others, err
}

// compactedKind is a state record without content. Slaves raise their format when they copy it.
const compactedKind = "compacted"

// raiseFormatForCompaction raises the data format of the group once it has a compacted topic, because the retention of an older release would
// delete last values. Compaction itself does not wait for that: a Java slave would pin the log.
func (b *Broker) raiseFormatForCompaction(ctx context.Context) error {
	var older faultlog.Fault
	for pause := time.Second; ctx.Err() == nil; background.Wait(ctx, pause, nil) {
		topics := b.topics.Compacted()
		if len(topics) == 0 {
			continue
		}
		if err := b.format.Require(dataformat.V4); err != nil {
			older.Failed(b.log, slog.LevelWarn, "another broker of the group may not keep the last values of compacted topics: do not make it the master",
				"topic", topics[0], "err", err)
			pause = 10 * time.Second
			continue
		}
		b.state.Record(compactedKind, []byte("{}"))
		b.store.Commit()
		<-ctx.Done()
	}
	return nil
}

// compactedHandler serves the request named above.
type compactedHandler struct{ compactor *compact.Compactor }

func (h compactedHandler) read(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ReadCompactedHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	head, records, err := h.compactor.Serve(&req)
	if err != nil {
		return nil, err
	}
	return &remoting.Command{Header: header.Of(head), Body: records}, nil
}
