// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

// The planned cut-over to a mirror. It has the steps of a Takeover, for all groups of a site:
//
//	check     each copy can take over. This is repeated before the fence
//	forward   the mirror accepts clients, and sends to the source what only a master serves
//	redirect  the name servers of the clients name the mirror
//	fence     when all clients know that, the source stops storing messages. Forwarded requests wait
//	lead      the mirror copies the rest and elects a master, which serves those requests
//
// The servers store each step, and each can be repeated. So the command keeps no state.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SmallLag is how many bytes a slave or a mirror may be behind when clients are redirected to it.
const SmallLag = 16 << 20

// CutoverOptions configures a Cutover.
type CutoverOptions struct {
	Mirror *MirrorSite
	Source *admin.Conn // to Mirror.Source
	// ClientNameServers are the name servers that clients use. nil: those of the source, and those with which its masters register.
	ClientNameServers []string
	Settle            time.Duration // in which all clients request routes again
	// Stopped has Java controllers and DLedger members that do not run, although they do not refuse connections: their machines are off.
	Stopped  []string
	Accepted []string                       // kinds of protocol.AcceptableLacks
	Allow    func(migration.Findings) error // decides about what a Java source would lose
	Report   func(text string)              // gets the steps, warnings, and what the operator has to do. It is not called concurrently
}

// Cutover moves the clients of a cluster to its mirror, without losing a message.
type Cutover struct {
	CutoverOptions
	reporting sync.Mutex
	undoID    string // see protocol.LeadMirrorHeader
	token     int64  // the fencing token that Run sends

	saving   vsync.Mutex // guards redirect while groups are promoted
	redirect protocol.Redirect
}

// NewCutover checks that the name servers of the clients can name the mirror, and reads how far an earlier attempt has got. It changes nothing.
func NewCutover(ctx context.Context, o CutoverOptions) (*Cutover, error) {
	c := &Cutover{CutoverOptions: o, undoID: o.Mirror.undo.ID, token: o.Mirror.undo.Token()}
	if err := o.Mirror.Silent; err != nil {
		c.reportf("warning: %v", err)
	}
	return c, c.readRedirects(ctx)
}

func (c *Cutover) reportf(format string, args ...any) {
	c.reporting.Lock()
	defer c.reporting.Unlock()
	c.Report(fmt.Sprintf(format, args...))
}

// Begun reports whether clients are sent to the mirror.
func (c *Cutover) Begun() bool { return !c.redirect.To.IsZero() }

// Run does the steps that are left.
func (c *Cutover) Run(ctx context.Context) error {
	if len(c.Mirror.Unpromoted()) < len(c.Mirror.Groups) && !c.Begun() {
		return errors.New("this mirror leads already, but the name servers of its old source do not name it: stop that site, unless it runs as the mirror")
	}
	if err := c.Mirror.undo.Admits(c.undoID); err != nil {
		return err
	}
	var steps []func(context.Context) error
	if !c.redirect.Settled {
		// Storing the present redirect again tests the rights. A missing right must show before the mirror accepts clients.
		if err := c.save(ctx, func(*protocol.Redirect) {}); admin.IsCode(err, protocol.NoPermission) {
			return fmt.Errorf("%w (--source-context gives the keys of the source)", err)
		} else if err != nil {
			return err
		}
		steps = append(steps, c.checkSource, c.awaitCopy, c.checkCopies, c.checkOrderedRoutes, c.holdTransactions)
	}
	for _, step := range append(steps, c.moveClients, c.checkCopies) {
		if err := step(ctx); err != nil {
			return err
		}
	}
	groups := c.Mirror.Groups // also promoted ones, which may lack a master yet
	failures := make([]error, len(groups))
	var running sync.WaitGroup
	for i, g := range groups { // all at once: the operator may stop Java servers in any order
		running.Go(func() {
			if err := c.promote(ctx, g); err != nil {
				failures[i] = fmt.Errorf("group %s: %w", g.Name, err)
			}
		})
	}
	running.Wait()
	if err := errors.Join(failures...); err != nil {
		return err
	}
	return c.save(ctx, func(r *protocol.Redirect) { r.Complete = true })
}

// checkNotUndone keeps a cut-over that was undone from changing the source again. The controllers of the mirror refuse its promotions in any
// case, so a server that does not respond is no reason to stop.
func (c *Cutover) checkNotUndone(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if status, err := askMirrorStatus(ctx, c.Mirror.conn, c.Mirror.responding[0]); err == nil {
		return status.Undo.Admits(c.undoID)
	}
	return nil
}

// checkSource returns an error if a Java broker has something that the mirror would lose.
func (c *Cutover) checkSource(ctx context.Context) error {
	for _, g := range c.Mirror.Unpromoted() {
		master, settings, err := c.sourceMaster(ctx, g.Name)
		if err != nil {
			return err
		}
		if runsGoddard(settings) {
			continue
		}
		findings, err := CheckSource(ctx, c.Source, master.Addr)
		if err == nil {
			err = c.Allow(findings)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", master, err)
		}
		if e := electorsOf(master.Addr, settings); len(e.addrs) > 0 {
			c.reportf("%s has elections. Leave %s running until this command asks for them", g.Name, e.name)
		}
	}
	return nil
}

// awaitCopy waits until all servers of the mirror have nearly all messages.
func (c *Cutover) awaitCopy(ctx context.Context) error {
	stalls := stalls{}
	for round := 0; ; round++ {
		var behind string
		for _, g := range c.Mirror.copies {
			switch {
			case g.State == protocol.MirrorPromoted:
			case g.State == protocol.MirrorStopped:
				return fmt.Errorf("the mirror of %s at %s has stopped: %s", g.Name, g.Addr, g.Reason)
			case stalls.lasts(g):
				return fmt.Errorf("the mirror of %s: %w", g.Name, refuseLacks(g.Addr, g.Lacks, c.Accepted))
			case g.State == protocol.MirrorConnecting:
				behind = fmt.Sprintf("%s to reach the source of %s: %s", g.Addr, g.Name, g.Reason)
			case !g.HasTables || g.LagBytes > SmallLag || g.State == protocol.MirrorCopying && lacksStorage(g):
				behind = fmt.Sprintf("%s to copy the tables and %s of %s", g.Addr, textvalue.FormatBytes(g.LagBytes), g.Name)
			}
		}
		if behind == "" {
			return c.Mirror.fault
		}
		if round%10 == 0 {
			c.reportf("waiting for %s", behind)
		}
		if !sleep.For(ctx, time.Second) {
			return ctx.Err()
		}
		if err := c.Mirror.read(ctx); err != nil {
			return err
		}
	}
}

// moveClients returns when all clients use the mirror.
func (c *Cutover) moveClients(ctx context.Context) error {
	if err := c.setPhase(ctx, protocol.MirrorForwarding); err != nil {
		return err
	}
	if err := c.save(ctx, func(r *protocol.Redirect) { r.To = c.Mirror.Site }); err != nil || c.redirect.Settled {
		return err
	}
	if err := c.checkRoutes(ctx); err != nil {
		return err
	}
	c.reportf("the name servers name the mirror, which forwards to the source: waiting %v for clients to notice", c.Settle)
	if !sleep.For(ctx, c.Settle) {
		return ctx.Err()
	}
	return c.save(ctx, func(r *protocol.Redirect) { r.Settled = true })
}

// setPhase returns when all servers of the mirror forward to the source, or only follow it.
func (c *Cutover) setPhase(ctx context.Context, phase string) error {
	for _, g := range c.Mirror.Unpromoted() {
		if err := c.Mirror.change(ctx, protocol.LeadMirrorHeader{Group: g.Name, Phase: phase, Undo: c.undoID}); err != nil {
			return err
		}
	}
	return persist(ctx, func() error {
		err := c.Mirror.read(ctx)
		for _, g := range c.Mirror.copies {
			if !isPromoted(g) && g.Forwarding != (phase == protocol.MirrorForwarding) {
				return fmt.Errorf("the mirror of %s at %s is not %s", g.Name, g.Addr, phase)
			}
		}
		return err
	})
}

// promote fences a group at the source, and makes its mirror lead.
func (c *Cutover) promote(ctx context.Context, g protocol.MirrorGroup) error {
	err := c.checkNotUndone(ctx)
	lasting := context.WithoutCancel(ctx) // between fence and election, no site stores messages
	switch {
	case err != nil, g.State == protocol.MirrorPromoted:
	case !c.isJava(ctx, g):
		err = fenceGoddard(lasting, c.Source, g.Name, protocol.Site{NameServers: c.Mirror.Site.NameServers, Token: c.token})
	default:
		var master admin.Node
		if master, err = c.endElections(ctx, g.Name); err == nil {
			err = fenceJava(lasting, c.Source, master)
		}
	}
	if err != nil {
		return err
	}
	if err := c.Mirror.change(lasting, protocol.LeadMirrorHeader{Group: g.Name, Phase: protocol.MirrorPromoted, Undo: c.undoID}); err != nil {
		if admin.IsCode(err, protocol.IllegalOperation) {
			return fmt.Errorf("%w. If sends fail, the source is still fenced: repeat the undo", err)
		}
		return fmt.Errorf("the source is fenced, so sends fail: %w", err)
	}
	c.reportf("%s: the source is fenced, and the mirror leads", g.Name)
	return nil
}

// isJava reports whether the source of a group is a Java broker. A mirror that has just started does not know that.
func (c *Cutover) isJava(ctx context.Context, g protocol.MirrorGroup) bool {
	if _, settings, err := c.sourceMaster(ctx, g.Name); err == nil {
		return !runsGoddard(settings)
	}
	return g.SourceKind != protocol.MirrorOfGoddard
}

// Undo gives the clients back to the source. That is possible until the mirror leads a group.
func (c *Cutover) Undo(ctx context.Context) error {
	if i := slices.IndexFunc(c.Mirror.Groups, isPromoted); i >= 0 {
		return fmt.Errorf("the mirror leads %s already, and may have messages that the source lacks: finish the cut-over", c.Mirror.Groups[i].Name)
	}
	// Another command may have fenced the source, and be about to promote. The controllers of the mirror admit only one of the two.
	c.undoID = rand.Text()
	if err := c.Mirror.change(ctx, protocol.LeadMirrorHeader{Group: c.Mirror.Groups[0].Name, Phase: protocol.MirrorUndoing, Undo: c.undoID}); err != nil {
		return err
	}
	if c.Begun() || slices.ContainsFunc(c.Mirror.copies, func(g protocol.MirrorGroup) bool { return g.Forwarding }) {
		if err := c.unfence(ctx); err != nil {
			return err
		}
		c.reportf("the name servers name the source: waiting %v for clients to notice", c.Settle)
		if !sleep.For(ctx, c.Settle) {
			return ctx.Err()
		}
	}
	if err := c.unfence(ctx); err != nil { // a fence or redirect of that command may have been on its way
		return err
	}
	if err := changeCheckLimits(ctx, c.Source, migration.ChecksBeforeMove); err != nil { // the producers are back
		return err
	}
	return c.setPhase(ctx, protocol.MirrorFollowing)
}

// unfence ends the fences and redirects of the source, unless a later undo has taken over: a new cut-over may have followed that.
func (c *Cutover) unfence(ctx context.Context) error {
	var token int64
	if err := persist(ctx, func() error { // the server that responds may not know of this undo yet
		status, err := askMirrorStatus(ctx, c.Mirror.conn, "")
		if err != nil {
			return err
		}
		if status.Undo.ID != c.undoID {
			return errors.New("a later 'goddard mirror promote --undo' has taken over")
		}
		token = status.Undo.Token()
		return nil
	}); err != nil {
		return err
	}
	return endFences(ctx, c.Source, c.ClientNameServers, token)
}
