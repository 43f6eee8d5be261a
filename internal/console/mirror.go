// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// mirrorLateAfter is the lag from which a copy is reported, as by the alert GoddardMirrorBehind.
const mirrorLateAfter = time.Minute

// askMirror returns the report of a cluster that follows a source, and the groups that both sites lead. It asks brokers, because a name server
// of RocketMQ 4 does not answer unknown requests.
func askMirror(ctx context.Context, a *admin.Conn, nodes []clusteradmin.NodeInfo) (following *clusteradmin.MirrorReport, conflicts []clusteradmin.MirrorCopy) {
	for i := range nodes {
		if nodes[i].Table == nil {
			continue
		}
		switch r, err := clusteradmin.ReportMirror(ctx, a, nodes[i].Addr); {
		case errors.Is(err, clusteradmin.ErrNoMirror):
			return nil, nil
		case err == nil && r.Promoted():
			return nil, r.Conflicts()
		case err == nil:
			return r, r.Conflicts()
		}
	}
	return nil, nil
}

// mirrorProblems returns what keeps a mirror from being current.
func (c *call) mirrorProblems() (errs, warnings []problem) {
	for _, m := range c.snap.Conflicts {
		errs = append(errs, problem{Level: levelError, Text: c.say("Conflict of two sites in %s: %s", m.Name, m.Conflict)})
	}
	if c.snap.Mirror == nil {
		return errs, nil
	}
	warn := func(text string) { warnings = append(warnings, problem{Level: levelWarning, Text: text}) }
	if c.snap.Mirror.Unfinished() {
		warn(c.say("A cut-over is not finished, and clients may depend on both sites."))
	}
	for _, f := range c.snap.Mirror.Faults {
		warn(c.say("Server %s of the mirror: %s", f.Server, f.Reason))
	}
	for _, m := range c.snap.Mirror.Copies {
		for _, l := range m.Lacks {
			warn(c.say("The copy of %s at %s cannot take over: %s", m.Name, m.Server, l.Text))
		}
		switch {
		case m.State == protocol.MirrorStopped:
			errs = append(errs, problem{Level: levelError, Text: c.say("The copy of %s at %s has stopped: %s", m.Name, m.Server, m.Reason)})
		case m.State == protocol.MirrorConnecting:
			warn(c.say("The copy of %s at %s cannot read the source: %s", m.Name, m.Server, m.Reason))
		case m.State == protocol.MirrorCopying && len(m.Lacks) == 0:
			warn(c.say("The copy of %s at %s is not complete yet.", m.Name, m.Server))
		case m.State == protocol.MirrorFollowing && m.LagMillis > mirrorLateAfter.Milliseconds():
			warn(c.say("The copy of %s at %s is %d seconds behind the source.", m.Name, m.Server, m.LagMillis/1000))
		}
	}
	return errs, warnings
}
