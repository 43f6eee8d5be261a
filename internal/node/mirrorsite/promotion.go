// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirrorsite

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// promotion promotes one broker group of a mirror: the group stops copying its source, and gets a master of its own.
type promotion struct {
	site       *Site
	controller *controller.Controller
	client     *remoting.Client
	request    protocol.LeadMirrorHeader
}

// run promotes the mirrored broker group g, so that it stops copying and serves clients itself. run chooses the server
// that becomes the first master, and stores that choice in the controllers' state. It then blocks until the group has a
// master that serves clients.
//
// If an earlier promotion has already chosen a server, run only waits. The exception is 'goddard mirror promote
// --force' for a group that still has no master: the chosen server may be lost, so run chooses again.
func (p *promotion) run(ctx context.Context, g controller.MirroredGroup) error {
	if g.Phase != protocol.MirrorPromoted || (p.request.Force && p.master() == "") {
		if !p.request.Force {
			// Copy the users and settings of the source cluster one last time. Use a short timeout, because at this
			// point neither cluster accepts messages, and producers are waiting.
			short, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			if err := p.site.copyMetadata(short, p.controller); err != nil {
				p.site.deps.Logger.Warn("the last changes of the source's users and settings may be missing",
					"err", err)
			}
		}
		first, err := p.chooseFirst(ctx)
		if err != nil {
			return err
		}
		g.MirrorDecision = protocol.MirrorDecision{
			Phase:       protocol.MirrorPromoted,
			PromotionID: rand.Text(),
			Forced:      p.request.Force,
			First:       first.Server,
			End:         first.LogEnd,
		}
		if err := p.controller.ChangeMirror(ctx, g); err != nil {
			return err
		}
	}
	for !p.leads(ctx) {
		if !sleep.For(ctx, 20*time.Millisecond) {
			return fmt.Errorf("group %s is promoted, but has no master yet: "+
				"repeat the command, with --force if a server of the mirror is lost", g.Name)
		}
	}
	return nil
}

func (p *promotion) master() string {
	masters, _ := p.controller.Masters()
	return masters[p.request.Group]
}

// leads reports whether the broker group that is being promoted has a master that serves clients.
func (p *promotion) leads(ctx context.Context) bool {
	addr := p.master()
	if addr == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	addr = p.site.deps.Reach(addr)
	status, err := askMirror[protocol.MirrorStatus](ctx, p.client, addr, protocol.GetMirrorStatus, p.request)
	return err == nil && slices.ContainsFunc(status.Groups, func(g protocol.MirrorGroup) bool {
		return g.Name == p.request.Group && g.Leads
	})
}

// lastServerWait keeps a slow server from delaying a promotion, in which a mirror takes over from the cluster that it
// copies. The promotion chooses a master among the mirror's servers that have finished copying. lastServerWait limits
// two waits in chooseFirst:
//  1. When the first server has finished, chooseFirst waits for the others.
//  2. chooseFirst prefers the local server as the master. If step 1 has led to another server, chooseFirst waits once
//     more for the local server to finish.
//
// 'goddard mirror promote --force' does not use this limit. It waits up to 3 s (reportTimeout) for all servers.
const lastServerWait = 300 * time.Millisecond

// chooseFirst returns the server of the mirror that will become the group's first master. Normally it asks all servers
// to finish copying the source, and chooses one that has finished.
//
// With 'goddard mirror promote --force', it may have to choose a server that lacks some of the source's data. It then
// takes the server with the longest log among those that have copied the source's topics, consumer groups and offsets.
// If no server has copied these, it takes the longest log of all.
func (p *promotion) chooseFirst(ctx context.Context) (finished, error) {
	timeout := finishTimeout + reportTimeout
	if p.request.Force {
		timeout = reportTimeout
	}
	asking, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	type answer struct {
		finished
		err error
	}
	servers := p.controller.Info().NameServers
	self := strconv.FormatUint(p.controller.ID(), 36)
	answers := make(chan answer, len(servers))
	for _, addr := range servers {
		go func() {
			f, err := askMirror[finished](asking, p.client, addr, protocol.FinishMirror, p.request)
			if err != nil {
				err = fmt.Errorf("%s: %w", addr, err)
			}
			answers <- answer{f, err}
		}()
	}
	var candidates []finished
	var errs []error
	for range servers {
		a := <-answers
		if a.err != nil {
			errs = append(errs, a.err)
			continue
		}
		candidates = append(candidates, a.finished)
		if !p.request.Force {
			time.AfterFunc(lastServerWait, cancel)
		}
	}
	if len(candidates) == 0 {
		return finished{}, fmt.Errorf("no server of the mirror can lead %s: %w", p.request.Group, errors.Join(errs...))
	}
	rank := map[bool]int{true: 1}
	first := slices.MaxFunc(candidates, func(a, b finished) int {
		return cmp.Or(
			rank[a.HasTables]-rank[b.HasTables],
			cmp.Compare(a.LogEnd, b.LogEnd),
			len(b.Lacks)-len(a.Lacks),
			rank[a.Server == self]-rank[b.Server == self],
		)
	})
	// Prefer the local server as the master, because clients may already be connected to it. It leads the controllers,
	// and until the promotion, the mirror's routes list that leader as the master.
	//
	// So if another server was chosen above, repeat the request FinishMirror at the local server. Success means that it
	// has all messages and consumer offsets, because the source cluster no longer accepts messages. Its log may still
	// be shorter than another server's, but it lacks only internal records, whose changes it already has.
	//
	// With --force, skip this step, because FinishMirror then succeeds even if data is missing.
	if first.Server != self && !p.request.Force {
		again, cancel := context.WithTimeout(ctx, lastServerWait)
		defer cancel()
		own, err := askMirror[finished](again, p.client, p.controller.Info().Addr, protocol.FinishMirror, p.request)
		if err == nil {
			return own, nil
		}
	}
	return first, nil
}
