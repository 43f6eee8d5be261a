// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func NewTransaction() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "transaction",
		Short: "List, show, commit, roll back and resume transactions",
		Long: "A transaction is pending until its producer commits it or rolls it back. Consumers receive the\n" +
			"message only after a commit. If the producer does neither, the broker asks the producers of the same\n" +
			"group for the outcome, every 30 seconds at first (broker setting transactionCheckInterval). When the\n" +
			"message expires, or after transactionCheckMax checks, the broker gives the transaction up and stores\n" +
			"the message in the topic TRANS_CHECK_MAX_TIME_TOPIC.",
	}
	cmd.AddCommand(newTransactionList(), newTransactionShow(), newTransactionEnd(true), newTransactionEnd(false),
		newTransactionResume())
	return cmd
}

func newTransactionList() *cobra.Command {
	var f command.ClusterFlags
	var q messageadmin.TransactionQuery
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List pending transactions, the oldest first",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if q.Max < 0 {
				return fmt.Errorf("--limit=%d: must be at least 0", q.Max)
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			q.Namespace = command.NamespaceOf(cmd)
			found, err := messageadmin.Transactions(cmd.Context(), a, f.Target, q)
			if q.Max > 0 {
				found = found[:min(len(found), q.Max)]
			}
			if len(found) == 0 && err == nil {
				what := "pending transactions"
				if q.GivenUp {
					what = "given-up transactions"
				}
				render.ReportNone(cmd, f.Output.Value, what)
			}
			return errors.Join(printTransactions(cmd, f.Output.Value, found), f.Explain(err))
		},
	}
	f.AddTo(cmd)
	flags := cmd.Flags()
	flags.StringVarP(&q.Topic, "topic", "t", "", "only messages of this topic")
	flags.StringVarP(&q.Group, "group", "g", "", "only transactions of this producer group")
	flags.BoolVar(&q.GivenUp, "given-up", false, "list those that the brokers have given up, and that can be resumed")
	flags.IntVarP(&q.Max, "limit", "m", 0, "maximum number of transactions (default: no limit)")
	return cmd
}

// transactionLine is the JSON form of a pending transaction.
type transactionLine struct {
	ID          string `json:"id"`
	Topic       string `json:"topic"`
	Group       string `json:"group"`
	Broker      string `json:"broker"`
	BeganAt     string `json:"beganAt"`
	Checks      int32  `json:"checks"`
	LastCheckAt string `json:"lastCheckAt,omitempty"`
	LastAnswer  string `json:"lastAnswer,omitempty"`
}

func transactionLineOf(t *messageadmin.Transaction) transactionLine {
	return transactionLine{t.ID, t.Topic, t.Group, t.Broker.Name, render.MillisJSON(t.StoreTimestamp), t.Checks, render.MillisJSON(t.LastCheck), t.LastAnswer}
}

// lastAnswer returns the last answer of a producer.
func lastAnswer(t *messageadmin.Transaction) string {
	if t.LastAnswer == "" {
		return "none"
	}
	return t.LastAnswer
}

func printTransactions(cmd *cobra.Command, format string, found []messageadmin.Transaction) error {
	rows := render.Table{Head: []string{"TRANSACTION", "TOPIC", "GROUP", "BROKER", "AGE", "CHECKS", "LAST ANSWER"}}
	for i := range found {
		t := &found[i]
		if format == "json" {
			if err := render.PrintJSON(cmd.OutOrStdout(), transactionLineOf(t)); err != nil {
				return err
			}
			continue
		}
		rows.Add(t.ID, t.Topic, t.Group, t.Broker.Name, ageText(t.Age()), strconv.Itoa(int(t.Checks)), lastAnswer(t))
	}
	return rows.Print(cmd.OutOrStdout())
}

// ageText formats a duration in whole seconds.
func ageText(d time.Duration) string { return max(d, 0).Truncate(time.Second).String() }

func newTransactionShow() *cobra.Command {
	var bodies bodyDisplay
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:     "show ID",
		Short:   "Show a pending transaction and its message",
		Long:    "Show a pending transaction and its message, as stored in the topic RMQ_SYS_TRANS_HALF_TOPIC.",
		Example: "  goddard transaction show 7F0000010EBB18B4AAC216E8B7B10000",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			q := messageadmin.TransactionQuery{Namespace: command.NamespaceOf(cmd), IDs: args}
			found, err := messageadmin.Transactions(cmd.Context(), a, f.Target, q)
			if err == nil && len(found) == 0 {
				err = fmt.Errorf("%s: %w", args[0], messageadmin.ErrNoTransaction)
			}
			for i := range found {
				err = errors.Join(err, showTransaction(cmd, a, &bodies, f.Output.Value, &found[i]))
			}
			return f.Explain(err)
		},
	}
	f.AddWith(cmd, "text", "json", "body")
	bodies.addTo(cmd)
	return cmd
}

func showTransaction(
	cmd *cobra.Command, a *admin.Conn, bodies *bodyDisplay, format string, t *messageadmin.Transaction,
) error {
	m, err := messageadmin.HalfMessage(cmd.Context(), a, t)
	if err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	switch format {
	case "json":
		return render.PrintJSON(out, struct {
			transactionLine
			Message StoredLine `json:"message"`
		}{transactionLineOf(t), bodies.storedLine(m)})
	case "text":
		_, err = render.Fprintf(out, "transaction %s\n  topic     %s\n  group     %s\n  age       %s\n  checks    %d, last answer: %s\n",
			render.Readable(t.ID), render.Readable(t.Topic), render.Readable(t.Group), ageText(t.Age()), t.Checks, lastAnswer(t))
	}
	if err != nil {
		return err
	}
	return bodies.printStored(out, format, m)
}

// endFlags holds the flags of the commands transaction commit and transaction rollback.
type endFlags struct {
	command.ClusterFlags
	confirm      command.Confirmation
	commit       bool
	topic, group string
	olderThan    time.Duration
}

func newTransactionEnd(commit bool) *cobra.Command {
	f := endFlags{commit: commit}
	name, result := "rollback", "consumers never receive their messages"
	if commit {
		name, result = "commit", "consumers receive their messages"
	}
	cmd := &cobra.Command{
		Use:   name + " (ID... | --group GROUP [--topic TOPIC])",
		Short: f.verb() + " pending transactions by hand",
		Long: f.verb() + " pending transactions by hand: " + result + ". The producers are not asked.\n\n" +
			"With --group, the command applies to all transactions of a producer group that are older than --older-than. The local\n" +
			"transactions of younger ones may still be running.",
		Example: "  goddard transaction " + name + " 7F0000010EBB18B4AAC216E8B7B10000\n" +
			"  goddard transaction " + name + " --group shop --topic orders --older-than 10m",
		RunE: func(cmd *cobra.Command, ids []string) error {
			q, err := f.query(cmd, ids)
			if err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			return f.run(cmd, a, q)
		},
	}
	f.AddTo(cmd)
	if commit {
		f.confirm.AddTo(cmd)
	} else {
		f.confirm.AddForLoss(cmd)
	}
	flags := cmd.Flags()
	flags.StringVarP(&f.group, "group", "g", "", "all transactions of this producer group")
	flags.StringVarP(&f.topic, "topic", "t", "", "with --group: only messages of this topic")
	flags.DurationVar(&f.olderThan, "older-than", time.Minute, "with --group: minimum age")
	return cmd
}

func (f *endFlags) verb() string {
	if f.commit {
		return "Commit"
	}
	return "Roll back"
}

func (f *endFlags) done() string {
	if f.commit {
		return "committed"
	}
	return "rolled back"
}

func (f *endFlags) query(cmd *cobra.Command, ids []string) (messageadmin.TransactionQuery, error) {
	q := messageadmin.TransactionQuery{Namespace: command.NamespaceOf(cmd), IDs: ids, Topic: f.topic, Group: f.group}
	switch {
	case len(ids) == 0 && f.group == "":
		return q, errors.New("no transaction specified: use an ID or --group")
	case len(ids) > 0 && (f.group != "" || f.topic != "" || cmd.Flags().Changed("older-than")):
		return q, errors.New("an ID cannot be used together with --group, --topic or --older-than")
	case len(ids) == 0:
		q.Before = time.Now().Add(-f.olderThan)
	}
	return q, nil
}

func (f *endFlags) run(cmd *cobra.Command, a *admin.Conn, q messageadmin.TransactionQuery) error {
	found, err := messageadmin.Transactions(cmd.Context(), a, f.Target, q)
	errs := []error{err}
	for _, id := range q.IDs {
		if err == nil && !slices.ContainsFunc(found, func(t messageadmin.Transaction) bool { return t.ID == id }) {
			errs = append(errs, fmt.Errorf("%s: %w", id, messageadmin.ErrNoTransaction))
		}
	}
	if len(found) > 0 {
		end := change.Known{Asks: change.AskAlways}
		if f.commit {
			end.Asks = change.AskPerson
		}
		if err := f.confirm.Confirm(cmd, end, fmt.Sprintf("%s %s?", f.verb(), render.Counted(int64(len(found)), "transaction"))); err != nil {
			return err
		}
	}
	for i := range found {
		t := &found[i]
		if cmd.Context().Err() != nil {
			errs = append(errs, fmt.Errorf("interrupted after %d of %s", i, render.Counted(int64(len(found)), "transaction")))
			break
		}
		if err := messageadmin.EndTransaction(cmd.Context(), a, t, f.commit); err != nil {
			errs = append(errs, err)
			continue
		}
		if err := reportTransaction(cmd, f.Output.Value, t, f.done()); err != nil {
			return err
		}
	}
	if len(found) == 0 && len(q.IDs) == 0 && err == nil && f.Output.Value == "text" {
		_, err := render.Fprintf(cmd.OutOrStdout(), "no pending transaction is older than %s\n", f.olderThan)
		return err
	}
	return f.Explain(errors.Join(errs...))
}

func reportTransaction(cmd *cobra.Command, format string, t *messageadmin.Transaction, done string) error {
	if format == "json" {
		return render.PrintJSON(cmd.OutOrStdout(), struct {
			ID     string `json:"id"`
			Topic  string `json:"topic"`
			Broker string `json:"broker"`
			Done   string `json:"done"` // committed, rolled back, resumed
		}{t.ID, t.Topic, t.Broker.Name, done})
	}
	_, err := render.Fprintf(cmd.OutOrStdout(), "%s  topic %s  %s\n", render.Readable(t.ID), render.Readable(t.Topic), done)
	return err
}
