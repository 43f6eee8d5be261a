// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"time"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// mirrorLateAfter is the lag from which a copy is reported, as by the alert GoddardMirrorBehind.
const mirrorLateAfter = time.Minute

// MirrorProblems returns what keeps a mirror from being current.
func MirrorProblems(c *api.Call) (errs, warnings []api.Problem) {
	for _, m := range c.Snap.Conflicts {
		errs = append(errs, api.Problem{Level: api.LevelError, Text: c.Say("Conflict of two sites in %s: %s", m.Name, m.Conflict)})
	}
	if c.Snap.Mirror == nil {
		return errs, nil
	}
	warn := func(text string) { warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: text}) }
	if c.Snap.Mirror.Unfinished() {
		warn(c.Say("A cut-over is not finished, and clients may depend on both sites."))
	}
	for _, f := range c.Snap.Mirror.Faults {
		warn(c.Say("Server %s of the mirror: %s", f.Server, f.Reason))
	}
	for _, m := range c.Snap.Mirror.Copies {
		for _, l := range m.Lacks {
			warn(c.Say("The copy of %s at %s cannot take over: %s", m.Name, m.Server, l.Text))
		}
		switch {
		case m.State == protocol.MirrorStopped:
			errs = append(errs, api.Problem{Level: api.LevelError, Text: c.Say("The copy of %s at %s has stopped: %s", m.Name, m.Server, m.Reason)})
		case m.State == protocol.MirrorConnecting:
			warn(c.Say("The copy of %s at %s cannot read the source: %s", m.Name, m.Server, m.Reason))
		case m.State == protocol.MirrorCopying && len(m.Lacks) == 0:
			warn(c.Say("The copy of %s at %s is not complete yet.", m.Name, m.Server))
		case m.State == protocol.MirrorFollowing && m.LagMillis > mirrorLateAfter.Milliseconds():
			warn(c.Say("The copy of %s at %s is %d seconds behind the source.", m.Name, m.Server, m.LagMillis/1000))
		}
	}
	return errs, warnings
}
