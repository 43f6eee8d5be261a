// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newMirrorStatus() *cobra.Command {
	var f command.ClusterFlags
	var maxLag time.Duration
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show how far a mirror is behind its source",
		Long: "Show the lag of each broker group at each server of a mirror, in bytes and seconds. The seconds grow\n" +
			"while the source does not answer. The exit code is 1 if a copy has stopped or cannot read the\n" +
			"source, if a server does not respond, during a cut-over, and while both sites accept messages.",
		Example: "  goddard mirror status -n standby1:9876\n  goddard mirror status -n standby1:9876 --max-lag 5s",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			report, err := clusteradmin.ReportMirror(cmd.Context(), a, "")
			if err == nil || errors.Is(err, clusteradmin.ErrNoMirror) {
				noteRedirect(cmd, a)
			}
			if errors.Is(err, clusteradmin.ErrNoMirror) {
				return fmt.Errorf("%w: give -n the address of a server that was started with --mirror", err)
			} else if err != nil {
				return f.Explain(err)
			}
			for _, c := range report.Copies {
				for _, l := range c.Lacks {
					cmd.PrintErrf("warning: the copy of %s at %s cannot take over: %s\n", c.Name, c.Server, render.Readable(l.Text))
				}
			}
			return errors.Join(printMirrorCopies(cmd.OutOrStdout(), report.Copies, f.Output.Value), mirrorFaults(report, maxLag))
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	_ = cmd.Flags().MarkHidden("cluster") // a mirror is one cluster
	cmd.Flags().DurationVar(&maxLag, "max-lag", 0,
		"also exit with 1 if a copy is not complete yet, or has a higher lag than this")
	return cmd
}

// noteRedirect reports whether the name servers are those of the source of a cut-over, and then prints a note.
func noteRedirect(cmd *cobra.Command, a *admin.Conn) bool {
	to := clusteradmin.RedirectedTo(cmd.Context(), a)
	if !to.IsZero() {
		cmd.PrintErrf("note: since a cut-over, these name servers name the brokers of another site. Ask that site, with -n '%s'\n", render.Readable(to.String()))
	}
	return !to.IsZero()
}

func printMirrorCopies(w io.Writer, copies []clusteradmin.MirrorCopy, format string) error {
	rows := render.Table{Head: []string{"GROUP", "SERVER", "SOURCE", "STATE", "LAG BYTES", "LAG SECONDS", "COMPLETE UNTIL"}}
	for _, c := range copies {
		if format == "json" {
			if err := render.PrintJSON(w, c); err != nil {
				return err
			}
			continue
		}
		bytes, seconds, until := textvalue.FormatBytes(c.LagBytes), "unknown", "-"
		if c.CompleteUntil > 0 {
			seconds, until = fmt.Sprintf("%.1f", c.LagSeconds()), render.Moment(c.CompleteUntil).String()
		}
		if c.State == protocol.MirrorPromoted {
			bytes, seconds = "-", "-"
		}
		rows.Add(c.Name, c.Server, cmp.Or(c.SourceAddr, "-"), c.State, bytes, seconds, until)
	}
	return rows.Print(w)
}

// mirrorFaults returns what is wrong with a mirror. With a maxLag of 0, any lag is allowed.
func mirrorFaults(r *clusteradmin.MirrorReport, maxLag time.Duration) error {
	var faults []error
	if r.Unfinished() {
		faults = append(faults, errors.New("a cut-over is not finished, and clients may depend on both sites: 'goddard mirror promote' continues it, or goes back with --undo"))
	}
	for _, c := range r.Conflicts() {
		faults = append(faults, fmt.Errorf("conflict in %s: %s", c.Name, render.Readable(c.Conflict)))
	}
	for _, f := range r.Faults {
		faults = append(faults, fmt.Errorf("server %s: %s", f.Server, render.Readable(f.Reason)))
	}
	for _, c := range r.Copies {
		var what string
		switch {
		case c.State == protocol.MirrorStopped:
			what = "has stopped: " + c.Reason
		case c.State == protocol.MirrorConnecting:
			what = "cannot read the source: " + cmp.Or(c.Reason, "no response yet")
		case maxLag > 0 && c.State == protocol.MirrorCopying:
			what = "is not complete yet"
		case maxLag > 0 && c.State == protocol.MirrorFollowing && c.LagMillis > maxLag.Milliseconds():
			what = fmt.Sprintf("is %.1f s behind", c.LagSeconds())
		default:
			continue
		}
		faults = append(faults, fmt.Errorf("the copy of %s at %s %s", c.Name, c.Server, render.Readable(what)))
	}
	return errors.Join(faults...)
}
