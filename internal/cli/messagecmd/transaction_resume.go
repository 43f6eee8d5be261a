// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func newTransactionResume() *cobra.Command {
	var f command.ClusterFlags
	var q messageadmin.TransactionQuery
	cmd := &cobra.Command{
		Use:   "resume (ID... | --group GROUP [--topic TOPIC])",
		Short: "Make transactions that were given up pending again",
		Long: "Make transactions that were given up pending again. The broker then asks their producers for the\n" +
			"outcome, or you can commit them by hand. 'goddard transaction list --given-up' shows the ids.\n" +
			"Repeating the command delivers no message twice.",
		Example: "  goddard transaction resume 7F0000010EBB18B4AAC216E8B7B10000\n" +
			"  goddard transaction resume --group shop",
		RunE: func(cmd *cobra.Command, ids []string) error {
			switch {
			case len(ids) == 0 && q.Group == "":
				return errors.New("no transaction specified: use an ID or --group")
			case len(ids) > 0 && (q.Group != "" || q.Topic != ""):
				return errors.New("an ID cannot be used together with --group or --topic")
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			q.IDs = ids
			q.GivenUp = true
			q.Namespace = command.NamespaceOf(cmd)
			return f.Explain(resumeTransactions(cmd, a, &f, q))
		},
	}
	f.AddTo(cmd)
	cmd.Flags().StringVarP(&q.Group, "group", "g", "", "all given-up transactions of this producer group")
	cmd.Flags().StringVarP(&q.Topic, "topic", "t", "", "with --group: only messages of this topic")
	return cmd
}

var errNotGivenUp = errors.New("there is no such given-up transaction: it may be pending, decided or resent " +
	"(see 'goddard transaction list --given-up')")

func resumeTransactions(
	cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, q messageadmin.TransactionQuery,
) error {
	ctx := cmd.Context()
	found, err := messageadmin.Transactions(ctx, a, f.Target, q)
	if err == nil && len(found) == 0 && len(q.IDs) == 0 {
		render.ReportNone(cmd, f.Output.Value, "given-up transactions")
	}
	errs := []error{err}
	for _, id := range q.IDs {
		if err == nil && !slices.ContainsFunc(found, func(t messageadmin.Transaction) bool { return t.ID == id }) {
			errs = append(errs, fmt.Errorf("%s: %w", id, errNotGivenUp))
		}
	}
	for i := range found {
		if ctx.Err() != nil {
			errs = append(errs, errors.New("interrupted: repeat the command for the other transactions"))
			break
		}
		err := messageadmin.ResumeTransaction(ctx, a, &found[i])
		if err == nil {
			err = reportTransaction(cmd, f.Output.Value, &found[i], "resumed")
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
