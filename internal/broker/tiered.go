// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openTier opens the catalog of tiered topics.
func (b *Broker) openTier(_ context.Context, d *Deps) (err error) {
	cfg, a := b.cfg.Load(), d.Archive
	if a == nil {
		if a, err = cfg.Tier.Open(os.Getenv); err != nil {
			return fmt.Errorf("tieredStoreURL: %w", err)
		}
	}
	deps := tier.Deps{
		Logger: b.log, FS: d.FS, Root: cfg.Store.Root, Group: cfg.Identity.Name, Archive: a, Topics: b.topics, Log: tierLog{b.state, b.format, b.offsets},
		Config: func() *tier.Config { return &b.shares.Load().Tier }, AllowJournal: b.state.AllowJournal,
	}
	if d.Mirror != nil {
		deps.Site, deps.Mirrored = d.Mirror.ID, d.Mirror.Copied
	}
	t, err := tier.Open(deps)
	if err != nil {
		return err
	}
	b.tier.Tier = t
	file := path.Base(protocol.BackupCatalogFile)
	b.state.Add(state.Component{
		Name: "archived messages of tiered topics", Files: []string{file}, Close: t.Close, SavedAtOnce: true, Journaled: true,
		Rebuild: func() error {
			return errors.New("the archived messages that this catalog lacks could not be read, and might be deleted")
		},
		Kind: tier.Kind, Apply: t.Apply, Page: t.Page, Restore: t.Restore, Flush: t.Flush, Lead: t.Lead, Run: t.Run, RemoveTopic: t.RemoveTopic,
		LackKind: protocol.LackTiered, Lacks: t.CheckURL, Compare: func(ctx context.Context, _ state.Master) error { return t.CheckArchive(ctx) },
		Backup: func(to *state.Backup) {
			if catalog, objects := t.Snapshot(); catalog != nil {
				to.Files[file], to.Contents.Objects = catalog, append(to.Contents.Objects, objects...)
			}
		},
		FreesSpace: func(kind string) bool {
			return kind == tier.Kind || kind == statelog.Topic && t.Keeping() // the topic may be deleted, or lose its attribute
		},
	})
	return nil
}

// tierLog implements tier.Log.
type tierLog struct {
	state   *state.State
	format  *dataformat.Gate
	offsets *offset.Table // its file says which state records the tables contain
}

func (l tierLog) Allow() error { return l.format.Require(dataformat.Tier) }

func (l tierLog) Record(change []byte) (wait func() error) {
	if !l.state.Recording() {
		return func() error { return nil }
	}
	return l.state.RecordAndWait(tier.Kind, change)
}

func (l tierLog) Save(end int64) bool { return l.offsets.FlushUpTo(end) }

// queryBytes is the size of the records in the response to a query.
const queryBytes = 15 << 20

// addArchived adds the messages in the tiered store to the result of a query in the log. It returns an error only if there is no message at
// all: those in the log do not depend on the tiered store.
func (h *queryHandler) addArchived(ctx context.Context, memory *budget.Reservation, found *store.QueryResult, q tier.Query) error {
	if !h.tier.Has(q.Topic) {
		return nil
	}
	q.Bytes = queryBytes - len(found.Records)
	q.Count = min(q.Count, int(h.cfg.Load().Store.Limits.QueryMatches))
	var r message.Record
	for rest := found.Records; len(rest) > 0; rest = rest[r.Size:] {
		if _, err := message.DecodeRecord(rest, &r, false); err != nil {
			return err
		}
		if string(r.Topic) == q.Topic { // its file may have been removed since it was found
			q.Before, q.Count = min(q.Before, r.PhysicalOffset), q.Count-1
		}
	}
	if q.Count <= 0 || q.Key == "" {
		return nil
	}
	if err := reserveRead(ctx, memory, q.Bytes); err != nil { // the sizes are known only after the download
		found.More = true
		return err
	}
	records, more, err := h.tier.Query(ctx, q)
	memory.Shrink(q.Bytes - len(records))
	found.Records, found.More = append(records, found.Records...), found.More || more
	if err != nil && len(found.Records) == 0 {
		if errors.Is(err, protocol.ErrTierFetching) {
			err = fmt.Errorf("%w. A shorter time range needs fewer objects", err)
		}
		return fmt.Errorf("query topic %s by key: %w", q.Topic, err)
	}
	return nil
}

// addTierStatus adds the status of tiered storage to the runtime info.
func addTierStatus(t table, tiers *tier.Tier) {
	st, used := tiers.Status()
	if !used {
		return
	}
	t.number(protocol.TierBytesKey, st.Bytes)
	t.number(protocol.TierPendingKey, st.Pending)
	t.number(protocol.TierLagKey, st.Lag.Milliseconds())
	t.number(protocol.TierOverdueKey, st.Overdue.Milliseconds())
	if st.Fault != nil {
		t.text(protocol.TierFaultKey, st.Fault.Error())
	}
}
