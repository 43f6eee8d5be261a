// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirrorsite

import (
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
func (p *promotion) run(ctx context.Context, g controller.MirroredGroup) error {
	// If an earlier promotion has already chosen a server, keep that choice. But choose again if the group still has no
	// master and the operator has passed --force, because the chosen server may be lost.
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
		first, err := p.chooseFirstMaster(ctx)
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

// slowServerWait keeps a slow server from delaying a promotion. Once one server of the mirror has finished copying the
// source, chooseFirstMaster waits this long for the others. It may then wait this long again for the local server.
//
// 'goddard mirror promote --force' does not use this limit. It waits up to 3 s (reportTimeout) for all servers.
const slowServerWait = 300 * time.Millisecond

// chooseFirstMaster returns the server of the mirror that will become the group's first master. Normally it asks all
// servers to finish copying the source, and chooses one that has finished. With 'goddard mirror promote --force', it
// may have to choose a server that lacks some of the source's data.
func (p *promotion) chooseFirstMaster(ctx context.Context) (finished, error) {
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
			time.AfterFunc(slowServerWait, cancel)
		}
	}
	if len(candidates) == 0 {
		return finished{}, fmt.Errorf("no server of the mirror can lead %s: %w", p.request.Group, errors.Join(errs...))
	}
	first := bestCopy(candidates, self)
	for _, other := range candidates {
		if first.lacksOldMessagesOf(other) {
			p.site.deps.Logger.Warn("the first master lacks old messages of a replica that lacks newer data: "+
				"keep the data of that replica", "group", p.request.Group, "master", first.Addr, "replica", other.Addr)
		}
	}
	// The best master is the local server, because clients may already be connected to it: before the promotion, the
	// mirror's routes point to the leader of the controllers, which is where this code runs.
	//
	// If another server was chosen above, the local server may just have been slower. So give it a second chance to
	// finish copying, and choose it if it succeeds. With --force, skip this, because the request FinishMirror would
	// succeed without copying anything.
	if first.Server != self && !p.request.Force {
		again, cancel := context.WithTimeout(ctx, slowServerWait)
		defer cancel()
		own, err := askMirror[finished](again, p.client, p.controller.Info().Addr, protocol.FinishMirror, p.request)
		if err == nil && !own.lacksOldMessagesOf(first) {
			// The local server now has every message and consumer offset: it has finished copying the source cluster,
			// which accepts no new ones.
			//
			// Another server's log may still be longer, but its extra records are not messages. They only describe the
			// broker's state, such as topic settings (see package statelog). The local server has copied that state
			// too.
			return own, nil
		}
	}
	return first, nil
}
