// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// mirrorPromoteFlags holds the flags of 'mirror promote'.
type mirrorPromoteFlags struct {
	command.ClusterFlags
	command.Confirmation
	cutover       clusteradmin.CutoverOptions
	accepted      []string
	sourceContext string
	force, undo   bool
}

func newMirrorPromote() *cobra.Command {
	var f mirrorPromoteFlags
	cmd := &cobra.Command{
		Use:   "promote",
		Short: "Make a mirror the site that stores the messages",
		Long: "Make a mirror the site that stores the messages. -n names the mirror.\n\n" +
			"The planned cut-over loses no acknowledged message, and clients keep running. Their name servers\n" +
			"must run Goddard, and will name the mirror. After the route refresh of all clients, the source is\n" +
			"fenced, which means that it stops accepting messages. The mirror then copies the last messages and\n" +
			"takes over. With DLedger or Java controllers, the command says which servers to stop, and waits for\n" +
			"that. After an interruption, run it again.\n\n" +
			"--force is for a lost source: the mirror takes over with the messages that it has. Nothing is\n" +
			"changed at the source, so make sure that clients cannot reach it, and point the DNS name or load\n" +
			"balancer of the name servers at the mirror.",
		Example: "  goddard mirror promote -n standby:9876\n  goddard mirror promote -n standby:9876 --force",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.force && f.undo {
				return command.Usagef("--force and --undo exclude each other: a promotion cannot be undone")
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			site, err := clusteradmin.ReadMirrorSite(cmd.Context(), a)
			if err != nil {
				return f.Explain(err)
			}
			if f.force {
				return f.Explain(f.promoteForced(cmd, site))
			}
			return f.Explain(f.promotePlanned(cmd, site))
		},
	}
	f.AddForSite(cmd, &f.cutover.ClientNameServers)
	addAcceptFlag(cmd, &f.accepted)
	flags := cmd.Flags()
	flags.BoolVar(&f.force, "force", false, "take over from a lost source, without its last messages")
	flags.BoolVarP(&f.Yes, "yes", "y", false, "with --force: do not ask for confirmation")
	flags.BoolVar(&f.undo, "undo", false, "give the clients back to the source after an interrupted cut-over")
	flags.DurationVar(&f.cutover.Settle, "settle", 35*time.Second,
		"time to wait for the route refresh of all clients; must exceed their pollNameServerInterval")
	flags.Var((*command.AddrList)(&f.cutover.Stopped), "stopped", "Java controllers and DLedger members whose machines are off, separated by ; or ,")
	flags.StringVar(&f.sourceContext, "source-context", "", "`name` of the context with the addresses, keys and TLS of the source (default: the keys and TLS for the mirror)")
	return cmd
}

// promotionLine is the JSON form of a promotion.
type promotionLine struct {
	Result    string                  `json:"result"`
	Groups    []promotedGroup         `json:"groups,omitempty"`
	QueueEnds []clusteradmin.QueueEnd `json:"queueEnds,omitempty"`
}

type promotedGroup struct {
	Name          string        `json:"name"`
	CompleteUntil render.Moment `json:"completeUntil"`
}

func reportSite(cmd *cobra.Command, format string, line promotionLine, text string) error {
	if format == "json" {
		return render.PrintJSON(cmd.OutOrStdout(), line)
	}
	_, err := render.Fprintln(cmd.OutOrStdout(), render.Lines(text))
	return err
}

func (f *mirrorPromoteFlags) openSource(cmd *cobra.Command, nameServers []string) (*admin.Conn, error) {
	if len(nameServers) == 0 {
		return nil, errors.New("the servers run without --mirror, so they copy nothing: add the flag, or use --force")
	}
	source := f.Connection
	source.NameServers = nameServers
	if f.sourceContext != "" {
		all, err := command.ReadContexts()
		if err != nil {
			return nil, err
		}
		named, err := all.Get(f.sourceContext)
		if err != nil {
			return nil, command.Usagef("--source-context: %w", err)
		}
		if err := source.Use(named); err != nil {
			return nil, fmt.Errorf("--source-context: %w", err)
		}
		theirs, _ := os.ReadFile(source.KeyFile) // an unreadable key is reported when it is used
		ours, _ := os.ReadFile(f.KeyFile)
		if !f.undo && !bytes.Equal(bytes.TrimSpace(theirs), bytes.TrimSpace(ours)) {
			cmd.PrintErrln("warning: the sites have different cluster keys, so gRPC clients can fail at the old endpoints from the redirect on. " +
				"To avoid that, interrupt this command, run it with --undo, and give both sites the same key")
		}
	}
	return source.Admin(f.Timeout)
}

func (f *mirrorPromoteFlags) promotePlanned(cmd *cobra.Command, site *clusteradmin.MirrorSite) (err error) {
	o, promoted := f.cutover, len(site.Unpromoted()) == 0
	o.Mirror, o.Report = site, func(text string) { cmd.PrintErrln(text) }
	o.Accepted = f.accepted
	o.Allow = func(found migration.Findings) error { return allowMove(cmd, found, migration.Mirror, f.accepted) }
	var c *clusteradmin.Cutover
	if o.Source, err = f.openSource(cmd, site.Source); err == nil {
		defer func() { _ = o.Source.Close() }()
		c, err = clusteradmin.NewCutover(cmd.Context(), o)
	}
	switch {
	case promoted && !f.undo && err != nil:
		return reportSite(cmd, f.Output.Value, promotionLine{Result: "promoted"}, "the mirror leads already. Its old source could not be checked")
	case err != nil:
		return err
	case f.undo:
		if err := c.Undo(cmd.Context()); err != nil {
			return err
		}
		return reportSite(cmd, f.Output.Value, promotionLine{Result: "undone"}, "the source serves the clients, and the mirror follows")
	}
	if err := c.Run(cmd.Context()); err != nil {
		if c.Begun() && !admin.IsCode(err, protocol.IllegalOperation) {
			cmd.PrintErrln("the cut-over is not finished: the same command continues. Until the mirror leads a group, --undo goes back")
		}
		return err
	}
	return reportSite(cmd, f.Output.Value, promotionLine{Result: "promoted"}, fmt.Sprintf(
		"the mirror leads, and the source stores no messages any more. Keep the old name servers and gRPC endpoints until clients use %s", site.Site))
}

func (f *mirrorPromoteFlags) promoteForced(cmd *cobra.Command, site *clusteradmin.MirrorSite) (err error) {
	line := promotionLine{Result: "promoted"}
	if site.Silent != nil {
		cmd.PrintErrf("warning: other servers of the mirror may have more messages: %v\n", site.Silent)
	}
	for _, g := range site.Unpromoted() {
		line.Groups = append(line.Groups, promotedGroup{g.Name, render.Moment(g.CompleteUntil)})
		if g.CompleteUntil > 0 {
			cmd.PrintErrf("%s: the mirror has the messages up to %s. Later ones may be lost\n", g.Name, render.Moment(g.CompleteUntil))
		}
		if g.CompleteUntil <= 0 || !g.HasTables {
			cmd.PrintErrf("warning: %s: the first copy is not complete. Messages, topics and offsets may be missing\n", g.Name)
		}
		for _, l := range g.Lacks {
			cmd.PrintErrf("warning: %s: %s\n", g.Name, render.Readable(l.Text))
		}
		if g.State == protocol.MirrorFollowing || g.State == protocol.MirrorCopying {
			cmd.PrintErrf("warning: %s: the source at %s still answers, and will go on storing messages. Without --force, it is fenced and nothing is lost\n", g.Name, g.SourceAddr)
		}
	}
	if len(line.Groups) > 0 {
		f.ReadsPipe = true
		if err := f.Confirm(cmd, change.Known{Asks: change.AskAlways}, "Promote the mirror? This cannot be undone."); err != nil {
			return err
		}
	}
	if err := site.Force(cmd.Context()); err != nil {
		return fmt.Errorf("%w; the same command continues", err)
	}
	if line.QueueEnds, err = site.QueueEnds(cmd.Context()); err != nil {
		return fmt.Errorf("the mirror leads, but: %w; run the command again", err)
	}
	err = reportSite(cmd, f.Output.Value, line, fmt.Sprintf("the mirror leads: point clients at %s\n"+
		"Consumers that store their own offsets, such as broadcasting ones, skip messages unless they go back to these queue ends:", site.Site))
	if err != nil || f.Output.Value == "json" {
		return err
	}
	t := render.Table{Head: []string{"TOPIC", "BROKER", "QUEUE", "END"}}
	for _, e := range line.QueueEnds {
		t.Add(e.Topic, e.Broker, strconv.Itoa(int(e.Queue)), strconv.FormatInt(e.End, 10))
	}
	return t.Print(cmd.OutOrStdout())
}
