// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package brokerparts opens the store and the tables of a master, for the tests of a rule that needs them. It starts no
// server. The disk is simulated, and the time is virtual.
package brokerparts

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // makes tests independent of how full the disk is
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Parts holds the parts of a master. Its methods end the test if they fail.
type Parts struct {
	*testing.T
	Logger     *slog.Logger
	Store      *store.Store
	State      *state.State
	Learnt     *learnt.Table
	Topics     *topic.Table
	Groups     *group.Table
	Members    *group.Members
	Offsets    *offset.Table
	Subgroups  *subgroup.Table
	Broadcasts *broadcast.Service
	Readers    *readers.List
	Disk       *faultfs.Disk

	// RetryOwners has the owners of each retry topic.
	RetryOwners map[string][]protocol.RetryOwner

	log         logText
	lanes       lanes
	connections uint64
}

// Run runs a parallel subtest in virtual time, with an empty master.
func Run(t *testing.T, name string, test func(p *Parts)) {
	RunWithStore(t, name, func(*store.Config, *store.Deps) {}, test)
}

// RunWithStore is like Run, and lets the caller change what the store is opened with.
func RunWithStore(t *testing.T, name string, change func(*store.Config, *store.Deps), test func(p *Parts)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(25 * 365 * 24 * time.Hour) // Virtual time begins in 2000, which is too early for the version of a subscription.
			p := &Parts{T: t, Disk: faultfs.NewDisk(), RetryOwners: map[string][]protocol.RetryOwner{}}
			p.Logger = slog.New(slog.NewTextHandler(&p.log, nil))
			p.openTables()
			p.openStore(change)
			p.lead()
			p.connectReaders()
			p.TakeLog()
			test(p)
		})
	})
}

func (p *Parts) openTables() {
	var err error
	p.Must(vfs.CreateDir(p.Disk, "/data/config"))
	p.Topics, err = topic.Open(topic.Options{FS: p.Disk, Path: "/data/config/topics.json", Logger: p.Logger, Cluster: "C", Broker: "a", LMQ: true})
	p.Must(err)
	p.Groups, err = group.Open(group.Options{FS: p.Disk, Path: "/data/config/subscriptionGroup.json", Logger: p.Logger, LMQ: true})
	p.Must(err)
	p.Cleanup(func() { p.Must(errors.Join(p.Topics.Close(), p.Groups.Close())) })
	p.Offsets, err = offset.Open(p.offsetOptions())
	p.Must(err)
	p.Members = group.NewMembers(group.MembersOptions{
		Logger:   p.Logger,
		Expiry:   func() time.Duration { return time.Hour },
		RealTime: func() bool { return false },
		MaxSize:  func() int { return 1 << 20 },
	})
}

func (p *Parts) offsetOptions() offset.Options {
	return offset.Options{
		FS:          p.Disk,
		Path:        "/data/config/lmqConsumerOffset.json",
		Logger:      p.Logger,
		LMQ:         true,
		VersionStep: func() int64 { return 1 },
	}
}

func (p *Parts) openStore(change func(*store.Config, *store.Deps)) {
	cfg := store.DefaultConfig()
	cfg.Root = "/data"
	cfg.LogFileBytes = 1 << 20
	cfg.QueueFileBytes = 20 * 1000
	cfg.Files.TailBytes = 1 << 20
	cfg.Files.AheadBytes = 64 << 10
	cfg.Index.Enable = false
	cfg.LMQ.Enable = true
	cfg.LMQ.Dispatch = true
	deps := store.Deps{FS: p.Disk, Logger: p.Logger}
	change(&cfg, &deps)
	var err error
	p.Store, err = store.Open(p.Context(), cfg, deps)
	p.Must(err)
	p.Cleanup(func() { p.Must(p.Store.Close()) })
}

// lead opens the state and the subgroups, and makes them those of a master.
func (p *Parts) lead() {
	files, err := state.OpenInventory(faultfs.NewDisk(), "/data", inventory.Options{Logger: p.Logger})
	p.Must(err)
	p.Cleanup(files.Close)
	format, err := dataformat.Open(dataformat.Options{FS: p.Disk, Root: "/data", Members: func() ([]dataformat.Member, error) { return nil, nil }})
	p.Must(err)
	p.Must(format.FinishAndRaise(dataformat.Current))
	p.State = state.New(state.Deps{
		Logger:    p.Logger,
		FS:        p.Disk,
		Dir:       "/data/config",
		Format:    format,
		Inventory: files,
		Topics:    p.Topics,
		Groups:    p.Groups,
		Members:   p.Members,
		Offsets:   p.Offsets,
		Modes:     new(group.Modes),
		Locks:     new(group.Locks),
	})
	for _, c := range p.State.Probe().Components() {
		if c.Waiting != nil { // Delayed messages, timers and transactions are left out.
			*c = state.Component{Name: c.Name}
		}
	}
	p.Subgroups, err = subgroup.Open(subgroup.Deps{
		Core: p.Core(),
		FS:   p.Disk,
		Root: "/data",
	})
	p.Must(err)
	p.Learnt = learnt.Open(statemap.Deps{Logger: p.Logger, FS: p.Disk, Dir: "/data/config", Term: p.State.Term()}, p.State)
	p.Must(p.State.Open(p.Store))
	p.Cleanup(func() { p.Must(p.State.Close()) })
	p.Must(p.State.Lead())
	p.Go(p.State.Tasks(nil)[0]) // This task records the offsets, for which State.SaveOffsets waits.
}

// Core returns the parts that services embed in their dependencies.
func (p *Parts) Core() state.Core { return p.State.Core(p.Store) }

func (p *Parts) connectReaders() {
	p.Broadcasts = broadcast.New(broadcast.Deps{
		Core:         p.Core(),
		Subgroups:    p.Subgroups,
		Learnt:       p.Learnt,
		Now:          func() int64 { return time.Now().UnixMilli() },
		MemberExpiry: func() time.Duration { return 24 * time.Hour },
	})
	p.lanes.families = split.Families{ByBase: map[string]*split.Family{}, ByLane: map[string]*split.Family{}}
	p.Readers = &readers.List{Topics: p.Topics, Groups: p.Groups, Clients: p.Members, Offsets: p.Offsets}
	p.Readers.Connect(readers.Parts{
		Subgroups:   p.Subgroups,
		Divider:     split.NewDivider(&p.lanes),
		Broadcasts:  p.Broadcasts,
		LiteGroups:  p.liteGroups,
		LiteBehind:  p.liteQueues,
		RetryOwners: func(retryTopic string) []protocol.RetryOwner { return p.RetryOwners[retryTopic] },
		Store:       p.Store,
	})
}

// liteGroups returns the groups that are bound to a parent topic.
func (p *Parts) liteGroups(parent string) (names []string) {
	for name, g := range p.Groups.Each {
		if g.LiteParent() == parent {
			names = append(names, name)
		}
	}
	return names
}

// liteQueues returns the lite topics "a" and "b" of a parent topic, which are the only ones that tests may use.
func (p *Parts) liteQueues(_, parent string) []string {
	return []string{protocol.LiteQueue(parent, "a"), protocol.LiteQueue(parent, "b")}
}
