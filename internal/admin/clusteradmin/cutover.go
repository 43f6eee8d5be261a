// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

// This file implements the planned cut-over, which moves the clients from a cluster (the source) to its mirror. A
// cut-over covers all broker groups of the source, and has these steps:
//
//  1. Check: the command verifies that the mirror of each broker group can take over. It does so again before step 4.
//  2. Forward: the mirror starts to accept clients. It has no master yet, so it forwards each request that needs a
//     master to the source cluster.
//  3. Redirect: the name servers that the clients use start to return routes that point to the mirror.
//  4. Fence: when all clients have the new routes, the source stops storing messages. The mirror stops forwarding
//     requests, and lets them wait.
//  5. Lead: the mirror copies the rest of the source's log and elects a master, which serves the waiting requests.
//
// An operator can continue an interrupted cut-over by running the cut-over command again. The command needs no state of
// its own for that: the servers record each completed step, and every step can safely be repeated.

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

// SmallLag is the maximum replication lag, in bytes, that a slave or a mirror may have when clients are redirected to
// it. The limit applies to each broker group separately.
const SmallLag = 16 << 20

// CutoverOptions configures a Cutover.
type CutoverOptions struct {
	Mirror *MirrorSite
	// Source is the connection to the source cluster, which is the cluster that the mirror copies.
	Source *admin.Conn
	// ClientNameServers lists the name servers that clients use. If it is empty, the cut-over uses all name servers of
	// the source cluster that it can find: those that this command connects to, and those that the cluster's masters
	// register with.
	ClientNameServers []string
	// Settle is how long the command waits after it has changed the routes at the name servers. It must be long enough
	// for all clients to refresh their routes.
	Settle time.Duration
	// Stopped lists the addresses of servers whose machines are switched off. A cut-over from a Java cluster waits
	// until the operator has stopped the servers that could elect a new master there. It counts the listed servers as
	// stopped, without checking.
	Stopped []string
	// Accepted holds the values of --accept-loss. Each value names a difference between mirror and source that would
	// normally stop the cut-over. Only two differences can be accepted (protocol.AcceptableLacks):
	//   - "queues": the mirror is missing messages at the beginning or the end of a queue.
	//   - "settings": a setting that affects messages has another value at the mirror. For example, another value of
	//     orderMessageEnable can move the keys of ordered messages to other queues.
	Accepted []string
	// Allow decides whether to continue if the old cluster runs Java RocketMQ. Its argument lists what would be lost or
	// would work differently in the new cluster. For example, static topics would be lost, because Goddard does not
	// support them. If Allow returns an error, the cut-over stops. It is not called if the old cluster runs Goddard.
	Allow func(migration.Findings) error
	// Report receives the messages for the operator: steps, warnings and instructions. It is not called
	// concurrently.
	Report func(text string)
}

// Cutover moves the clients of a cluster to its mirror, without losing a message.
type Cutover struct {
	CutoverOptions
	reporting sync.Mutex
	// undoID lets the mirror refuse the requests of a cut-over that an operator has undone in the meantime. Each undo
	// stores a new random id at the mirror. undoID is the latest such id that this command has seen, or "" if there was
	// none. For example:
	//  1. A cut-over command starts. There has never been an undo, so undoID is "".
	//  2. While that command still runs, an operator undoes the cut-over. The mirror stores the id "a".
	//  3. The command sends undoID with its next request. The mirror refuses the request, because "" is not "a".
	undoID string
	// token is this command's fencing token, a number that is higher for each later command. The first cut-over has the
	// token 1, its undo has 2, the next cut-over has 3, and so on.
	//
	// Run sends the token when it makes the source cluster read-only, and when it redirects the clients. While such a
	// change is in effect, the source refuses requests with a lower token. So an outdated command cannot reverse the
	// change.
	token int64

	saving   vsync.Mutex // guards the field redirect while the broker groups are promoted in parallel
	redirect protocol.Redirect
}

// NewCutover prepares a cut-over without changing any server. It checks that the clients' name servers are able to
// redirect the clients to the mirror. If an earlier cut-over was interrupted, NewCutover reads from the servers which
// steps are already completed.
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

// Begun reports whether the name servers already redirect clients to the mirror.
func (c *Cutover) Begun() bool { return !c.redirect.To.IsZero() }

// Run performs the steps of the cut-over that are not completed yet.
func (c *Cutover) Run(ctx context.Context) error {
	if len(c.Mirror.Unpromoted()) < len(c.Mirror.Groups) && !c.Begun() {
		return errors.New("this mirror leads already, but the name servers of its old source do not name it: " +
			"stop that site, unless it runs as the mirror")
	}
	if err := c.Mirror.undo.Admits(c.undoID); err != nil {
		return err
	}
	var steps []func(context.Context) error
	if !c.redirect.Settled {
		// Fail early if the operator lacks the permission to change the name servers. A later step needs it, to point
		// the clients to the new cluster. To test the permission, save an empty change at the name servers.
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
	// Include the broker groups that the mirror has already recorded as promoted. An earlier run may have been
	// interrupted before the mirror elected a master for such a group.
	groups := c.Mirror.Groups
	failures := make([]error, len(groups))
	var running sync.WaitGroup
	// A broker group that runs Java RocketMQ may have to wait until the operator has stopped some servers (see
	// endElections). The operator can handle the groups in any order. Promote them in parallel, so that a waiting group
	// does not delay the others.
	for i, g := range groups {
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

// checkNotUndone returns an error if an operator has canceled this move to a new cluster, by running 'goddard mirror
// promote --undo'. The caller must then stop changing the old cluster.
//
// checkNotUndone asks the new cluster, and returns nil if it gets no answer.
func (c *Cutover) checkNotUndone(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if status, err := askMirrorStatus(ctx, c.Mirror.conn, c.Mirror.responding[0]); err == nil {
		return status.Undo.Admits(c.undoID)
	}
	// Continue without an answer. A canceled move still cannot complete, because the new cluster also checks for an
	// undo before it starts to store messages.
	return nil
}

// checkSource looks for data and features that would be lost when the clients move from the old cluster (the source) to
// its copy (the mirror). It returns an error if c.Allow does not accept the loss.
//
// It checks only the brokers of the old cluster that run Java RocketMQ.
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

// faultPatience is how long a cut-over waits for a fault of the mirror to end. A fault is the result of its last
// attempt to copy groups, users and settings, so it outlasts its cause. This time covers a request that times out, the
// mirror's pause, and the next attempt.
const faultPatience = 10 * time.Second

// awaitCopy waits until every server of the mirror has copied the source's metadata tables (such as topics and consumer
// groups), and lacks at most SmallLag bytes of the source's log. It fails if a fault then lasts for faultPatience.
func (c *Cutover) awaitCopy(ctx context.Context) error {
	stalls := stalls{}
	lastBehind := time.Now()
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
			case !g.HasTables || g.LagBytes > SmallLag || (g.State == protocol.MirrorCopying && lacksStorage(g)):
				lag := textvalue.FormatBytes(g.LagBytes)
				behind = fmt.Sprintf("%s to copy the tables and %s of %s", g.Addr, lag, g.Name)
			}
		}
		switch {
		case behind != "":
			lastBehind = time.Now()
		case c.Mirror.fault == nil || time.Since(lastBehind) >= faultPatience:
			return c.Mirror.fault
		default:
			behind = fmt.Sprint("the next attempt of ", c.Mirror.fault)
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

// moveClients moves the clients to the mirror, while the source still stores all messages:
//  1. The mirror starts to accept requests. It has no master yet, so it forwards them to the source.
//  2. The name servers start to return routes that point to the mirror.
//  3. moveClients waits until all clients have refreshed their routes.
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
	c.reportf("the name servers name the mirror, which forwards to the source: waiting %v for clients to notice",
		c.Settle)
	if !sleep.For(ctx, c.Settle) {
		return ctx.Err()
	}
	return c.save(ctx, func(r *protocol.Redirect) { r.Settled = true })
}

// setPhase switches the mirror to the given phase, and waits until all its servers have switched. It skips broker
// groups that are already promoted. The phase is one of these:
//   - MirrorFollowing: the mirror only copies from the source.
//   - MirrorForwarding: the mirror also accepts the requests of clients, and forwards them to the source.
func (c *Cutover) setPhase(ctx context.Context, phase string) error {
	for _, g := range c.Mirror.Unpromoted() {
		request := protocol.LeadMirrorHeader{Group: g.Name, Phase: phase, Undo: c.undoID}
		if err := c.Mirror.change(ctx, request); err != nil {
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

// promote moves the broker group g from the old cluster (the source) to the new one (the mirror):
//  1. The source stops storing messages for the group. This is called fencing.
//  2. The mirror records that it has taken over the group.
//  3. The mirror elects a master for the group.
func (c *Cutover) promote(ctx context.Context, g protocol.MirrorGroup) error {
	err := c.checkNotUndone(ctx)
	// Ignore a cancellation of ctx while fencing the source and promoting the mirror. If the command stopped between
	// the two, neither cluster would store messages, and all sends would fail until the command is run again.
	uncancelable := context.WithoutCancel(ctx)
	switch {
	case err != nil, g.State == protocol.MirrorPromoted:
	case !c.isJava(ctx, g):
		site := protocol.Site{NameServers: c.Mirror.Site.NameServers, Token: c.token}
		err = fenceGoddard(uncancelable, c.Source, g.Name, site)
	default:
		var master admin.Node
		if master, err = c.endElections(ctx, g.Name); err == nil {
			err = fenceJava(uncancelable, c.Source, master)
		}
	}
	if err != nil {
		return err
	}
	request := protocol.LeadMirrorHeader{Group: g.Name, Phase: protocol.MirrorPromoted, Undo: c.undoID}
	if err := c.Mirror.change(uncancelable, request); err != nil {
		if admin.IsCode(err, protocol.IllegalOperation) {
			return fmt.Errorf("%w. If sends fail, the source is still fenced: repeat the undo", err)
		}
		return fmt.Errorf("the source is fenced, so sends fail: %w", err)
	}
	c.reportf("%s: the source is fenced, and the mirror leads", g.Name)
	return nil
}

// isJava reports whether the mirrored broker group g copies from a Java broker.
//
// isJava asks the master at the source, and uses g.SourceKind only if that request fails. g.SourceKind is less
// reliable, because a mirror that has just started does not know yet what kind of broker it copies from.
func (c *Cutover) isJava(ctx context.Context, g protocol.MirrorGroup) bool {
	if _, settings, err := c.sourceMaster(ctx, g.Name); err == nil {
		return !runsGoddard(settings)
	}
	return g.SourceKind != protocol.MirrorOfGoddard
}

// Undo moves the clients back to the source. That is no longer possible once the mirror of any broker group has been
// promoted, because that mirror may have stored messages that the source lacks.
func (c *Cutover) Undo(ctx context.Context) error {
	if i := slices.IndexFunc(c.Mirror.Groups, isPromoted); i >= 0 {
		return fmt.Errorf("the mirror leads %s already, and may have messages that the source lacks: "+
			"finish the cut-over", c.Mirror.Groups[i].Name)
	}
	// Record the undo at the mirror's controllers before anything else. Otherwise a cut-over command that is still
	// running could promote the mirror, and both clusters would store messages.
	//
	// Once the undo is recorded, the controllers refuse the requests of that cut-over command. If the mirror was
	// promoted first, they refuse the undo instead.
	c.undoID = rand.Text()
	request := protocol.LeadMirrorHeader{Group: c.Mirror.Groups[0].Name, Phase: protocol.MirrorUndoing, Undo: c.undoID}
	if err := c.Mirror.change(ctx, request); err != nil {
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
	// A cut-over command may still be running in another process. While Undo slept above, that command may have made
	// the source cluster read-only again, or redirected the clients to the mirror again. So reverse both changes once
	// more.
	if err := c.unfence(ctx); err != nil {
		return err
	}
	// Set transactionCheckMax at the source's Java brokers back to its old value. The cut-over has raised it, so that
	// these brokers would not give up open transactions while the producers were at the mirror and could not answer
	// their checks.
	if err := changeCheckLimits(ctx, c.Source, migration.ChecksBeforeMove); err != nil {
		return err
	}
	return c.setPhase(ctx, protocol.MirrorFollowing)
}

// unfence lets the source cluster store messages again, and stops redirecting its clients to the mirror. It is a step
// in undoing a cut-over, which has made the source read-only (fenced it).
//
// If 'goddard mirror promote --undo' was started several times, only the run that started last may remove the fence. In
// the other runs, unfence returns an error. For example:
//  1. Run A starts and hangs.
//  2. Run B starts and completes the undo.
//  3. A new cut-over fences the source again.
//  4. Run A continues. It must not remove the new fence.
func (c *Cutover) unfence(ctx context.Context) error {
	var token int64
	// Fetch the token of this undo. A token is a sequence number: a command that starts later has a higher one.
	//
	// The token matters if this undo hangs afterwards, and a new cut-over makes the source cluster read-only in the
	// meantime. That cut-over stores its own, higher token at the source. When this undo continues, it finds the higher
	// token there, and fails instead of making the source writable again.
	if err := persist(ctx, func() error {
		status, err := askMirrorStatus(ctx, c.Mirror.conn, "")
		if err != nil {
			return err
		}
		if status.Undo.ID != c.undoID {
			// Each run of 'goddard mirror promote --undo' stores a new id at the mirror. A different id means that a
			// later run has started, or that the server that answered is out of date. To allow for the second case, the
			// function persist repeats this check for a while before it returns the error.
			return errors.New("a later 'goddard mirror promote --undo' has taken over")
		}
		token = status.Undo.Token()
		return nil
	}); err != nil {
		return err
	}
	return endFences(ctx, c.Source, c.ClientNameServers, token)
}
