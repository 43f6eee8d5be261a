// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package siterole

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Group is a promoted broker group that has a broker at this server.
type Group struct {
	Name string
	protocol.MirrorDecision
	Fenced bool
}

// Watch keeps Record.Served current, and looks for conflicts with the site that --mirror names.
type Watch struct {
	Logger *slog.Logger
	FS     vfs.FS
	Dir    string
	Record Record // belongs to Run
	Now    func() time.Time
	Other  *mirror.Remote
	Groups func() []Group

	conflicts atomic.Pointer[map[string]string] // by group
}

// watchPause is the time between two rounds, and the timeout for each group.
const watchPause = 3 * time.Second

// Conflict returns protocol.MirrorGroup.Conflict. Any goroutine may call it.
func (w *Watch) Conflict(group string) string {
	if all := w.conflicts.Load(); all != nil {
		return (*all)[group]
	}
	return ""
}

// Run returns when ctx ends.
func (w *Watch) Run(ctx context.Context) error {
	var unsaved, conflict faultlog.Fault
	for running := true; running; {
		running = sleep.For(ctx, watchPause)
		groups := w.Groups()
		if len(groups) == 0 || slices.ContainsFunc(groups, func(g Group) bool { return g.Fenced }) {
			w.conflicts.Store(nil)
			continue
		}
		w.Record.Served = w.Now().UnixMilli()
		if err := w.Record.Write(w.FS, w.Dir); err != nil {
			unsaved.FailedBecause(w.Logger, slog.LevelWarn, "cannot record that this site serves clients", err)
		}
		if !running {
			break
		}
		found := w.findConflicts(ctx, groups)
		if w.conflicts.Store(&found); len(found) == 0 {
			conflict.Resolved(w.Logger, "the other site no longer accepts messages, or does not answer")
		}
		for name, text := range found {
			conflict.Failed(w.Logger, slog.LevelError, "two sites accept messages", "group", name, "conflict", text, events.Mirror.Attr())
		}
	}
	return nil
}

func (w *Watch) findConflicts(ctx context.Context, groups []Group) map[string]string {
	found := map[string]string{}
	masters, _ := w.Other.Masters(ctx) // a site that does not answer has none
	for _, g := range groups {
		addr := masters[g.Name].Addr
		if addr == "" {
			continue
		}
		if theirs, active := w.ask(ctx, addr); active {
			if text := w.Record.conflict(g, theirs); text != "" {
				found[g.Name] = text
			}
		}
	}
	return found
}

// ask returns the promotions of a master of the other site, and whether it accepts messages.
func (w *Watch) ask(ctx context.Context, addr string) (promotions []protocol.Promotion, active bool) {
	ctx, cancel := context.WithTimeout(ctx, watchPause)
	defer cancel()
	settings, err := w.Other.Settings(ctx, addr)
	if err != nil || settings["brokerRole"] == "SLAVE" { // a fenced Java broker, or a mirror
		return nil, false
	}
	if !mirror.IsGoddard(settings) {
		return nil, true
	}
	resp, err := admin.SuccessOf(w.Other.Client.Call(ctx, addr, &remoting.Command{Code: protocol.GetCutover}))
	if err != nil {
		return nil, false
	}
	theirs, err := admin.Read[protocol.CutoverState](resp, "the promotions of the other site")
	if err != nil {
		return nil, false
	}
	return theirs.Promotions, theirs.FencedFor.IsZero()
}

// conflict describes the conflict with an active master that knows some promotions, or returns "".
func (r Record) conflict(g Group, theirs []protocol.Promotion) string {
	other := strings.Join(r.Source, ",")
	switch own := slices.IndexFunc(theirs, func(p protocol.Promotion) bool { return p.ID == g.PromotionID }); {
	case own < 0:
		return fmt.Sprintf("both sites accept messages: the old source at %s still runs. Unless this is a drill, stop its servers. "+
			"A Goddard site returns with 'goddard server --mirror' and the addresses of this site. If it is another cluster now, remove --mirror here", other)
	case own < len(theirs)-1:
		return fmt.Sprintf("both sites accept messages: the site at %s was promoted later. If that was a drill, start it again with empty data directories. "+
			"Otherwise stop all servers of this site, and start them with 'goddard server --mirror %[1]s --mirror-demote %s'", other, r.Site)
	}
	return "" // the old name servers name the brokers of this site
}
