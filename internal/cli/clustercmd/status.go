// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// NewStatus returns the command that lists the findings.
func NewStatus() *cobra.Command {
	var f command.ClusterFlags
	var watch command.Watching
	var from string
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show whether everything is all right, or what was wrong last night",
		Long: `List what is wrong with servers, replicas, disks, topics, consumer groups, transactions, backups, the
tiered store, mirrors and certificates, the worst first. Each finding has a command that helps.

The exit code is 1 if something needs a person now: a finding with the severity error or warning.
What a rolling restart or a deployment may still explain is only a notice. What cannot be asked is a
finding, too.

With --from, the command lists the findings since then, with their beginnings and ends. The exit code
is then 1 only if no server has that history.

With -o json, each finding is one line, so the output is empty if all is well. With --watch -o json,
each round is one line, with the fields at, needsPerson and findings.

With --namespace, only the topics and groups of the namespace count. A fault of the servers then
appears only if it may hide their findings.`,
		Example: "  goddard status\n  goddard status --from 12h\n  goddard status --watch=5s",
		RunE: func(cmd *cobra.Command, _ []string) error {
			s := status{cmd: cmd, flags: &f, namespace: command.NamespaceOf(cmd), watches: cmd.Flags().Changed("watch")}
			if err := s.checkFlags(from); err != nil {
				return command.AsUsage(err)
			}
			f.ErrOut = nil // The findings say it all.
			if !cmd.Flags().Changed("timeout") {
				f.Patience = findings.Patience
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			s.admin = a
			return watch.Run(cmd, s.round)
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	watch.AddTo(cmd)
	cmd.Flags().StringVar(&from, "from", "", "list the findings from this `time` on, or of the last duration, such as 12h")
	return cmd
}

// status is one run of 'goddard status'.
type status struct {
	cmd       *cobra.Command
	flags     *command.ClusterFlags
	admin     *admin.Conn
	namespace string
	query     findings.Query
	watches   bool
	rounds    int // is the number of rounds that have ended
}

// statusRound is the JSON form of one round of --watch.
type statusRound struct {
	At          render.Moment      `json:"at"`
	NeedsPerson bool               `json:"needsPerson"`
	Findings    []findings.Finding `json:"findings"`
}

// checkFlags checks the flags, and sets the query.
func (s *status) checkFlags(from string) (err error) {
	now := time.Now()
	if s.query.From, _, err = command.ParseBounds(from, "", textvalue.Clock{Now: now}); err != nil {
		return err
	}
	every, _ := s.cmd.Flags().GetDuration("watch") // The flag exists.
	switch hasFrom := s.cmd.Flags().Changed("from"); {
	case hasFrom && (s.query.From.IsZero() || s.query.From.After(now)):
		return fmt.Errorf("--from=%s: want a time in the past, or a duration such as 12h", from)
	case hasFrom && s.watches:
		return errors.New("--watch shows the present, and --from the past: use only one of them")
	case s.watches && every <= 0:
		return fmt.Errorf("--watch=%s: want a positive interval, such as --watch=5s", every)
	}
	return nil
}

// round asks the servers, and prints the result.
func (s *status) round() error {
	facts := findings.Gather(s.cmd.Context(), s.admin, s.flags.Target, s.namespace, s.query)
	for _, r := range facts.Reports {
		if r.Confinement != "" && s.namespace != "" && r.Confinement != s.namespace {
			return fmt.Errorf("this user is confined to the namespace %s, and may not see %s", r.Confinement, s.namespace)
		}
	}
	var err error
	if s.query.From.IsZero() {
		err = s.printPresent(facts)
	} else {
		err = s.printHistory(facts)
	}
	if s.rounds == 0 && err == nil {
		s.noteEmptyNamespace()
	}
	if s.rounds == 0 && err != nil && s.watches { // An error of the first round would end the watch.
		s.cmd.PrintErrf("goddard: %v\n", err)
		err = nil
	}
	s.rounds++
	return err
}

// noteEmptyNamespace warns of a namespace without topics and groups, whose name may be misspelt.
func (s *status) noteEmptyNamespace() {
	if s.namespace == "" {
		return
	}
	ctx, cancel := context.WithTimeout(s.cmd.Context(), findings.Patience) // A hint is not worth a longer wait.
	defer cancel()
	isInside := func(name string) bool { return command.InNamespace(s.cmd, name) }
	if topics, err := topicadmin.Topics(ctx, s.admin); err != nil || slices.ContainsFunc(topics, isInside) {
		return
	}
	if groups, err := groupadmin.Groups(ctx, s.admin, s.flags.Target); err == nil && !slices.ContainsFunc(admin.SortedKeys(groups), isInside) {
		s.cmd.PrintErrf("warning: the namespace %s has no topics and no groups: see 'goddard namespace list'\n", s.namespace)
	}
}

// printPresent prints the present findings. It returns an error if one needs a person.
func (s *status) printPresent(facts *findings.Facts) error {
	now, out := time.Now(), s.cmd.OutOrStdout()
	list := findings.Within(findings.Status(facts, now), s.namespace)
	verdict := verdictOf(list)
	var err error
	switch isJSON := s.flags.Output.Value == "json"; {
	case s.watches && isJSON:
		err = render.PrintJSON(out, statusRound{render.Moment(now.UnixMilli()), verdict != nil, list})
	case s.watches:
		_, err = render.Fprintf(out, "At %s\n", momentOf(now))
		fallthrough
	default:
		err = errors.Join(err, printFindings(s.cmd, s.flags.Output.Value, list))
	}
	if facts.NoBrokers && facts.Fault != nil {
		verdict = s.flags.Explain(facts.Fault)
	}
	return cmp.Or(err, verdict)
}

// verdictOf returns an error if a finding needs a person.
func verdictOf(list []findings.Finding) error {
	urgent := slices.DeleteFunc(slices.Clone(list), func(f findings.Finding) bool { return !f.NeedsPerson() })
	switch len(urgent) {
	case 0:
		return nil
	case 1:
		return errors.New("1 finding needs a person")
	}
	return fmt.Errorf("%d findings need a person", len(urgent))
}

func printFindings(cmd *cobra.Command, format string, list []findings.Finding) error {
	out := cmd.OutOrStdout()
	if format != "json" && len(list) == 0 {
		_, err := render.Fprintln(out, "all is well: no findings")
		return err
	}
	rows := render.Table{Head: []string{"SEVERITY", "KIND", "SUBJECT", "SINCE", "COMMAND", "CAUSE"}}
	for _, f := range list {
		if format != "json" {
			rows.Add(string(f.Severity), string(f.Kind), f.Subject, momentOf(f.Since), f.Command, oneLine(f.Cause))
		} else if err := render.PrintJSON(out, f); err != nil {
			return err
		}
	}
	return rows.Print(out)
}

func (s *status) printHistory(facts *findings.Facts) error {
	switch {
	case len(facts.Reports) > 0:
	case facts.Fault != nil:
		return fmt.Errorf("cannot ask for the history of findings: %w", s.flags.Explain(facts.Fault))
	default:
		return errors.New("no server that keeps a history of findings has answered: RocketMQ keeps none")
	}
	cmd, format := s.cmd, s.flags.Output.Value
	history, current := findings.HistoryIn(facts.Reports)
	history = history.From(s.query.From, s.namespace)
	if !current {
		cmd.PrintErrln("warning: the history may be incomplete, because the server that judges has not answered")
	}
	if len(history) == 0 && format == "text" {
		cmd.PrintErrf("no findings since %s\n", momentOf(s.query.From))
	}
	rows := render.Table{Head: []string{"FROM", "UNTIL", "SEVERITY", "KIND", "SUBJECT", "TIMES", "CAUSE"}}
	for _, e := range history {
		if format != "json" {
			rows.Add(momentOf(e.Since), momentOf(e.Until), string(e.Severity), string(e.Kind), e.Subject, strconv.Itoa(e.Times), oneLine(e.Cause))
		} else if err := render.PrintJSON(cmd.OutOrStdout(), e); err != nil {
			return err
		}
	}
	return rows.Print(cmd.OutOrStdout())
}

func momentOf(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return render.Moment(t.UnixMilli()).String()
}

func oneLine(text string) string { return strings.ReplaceAll(text, "\n", " ") }
