// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/cli/inspect"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func newMessageRestore() *cobra.Command {
	f := resendFlags{toTopic: true}
	cmd := &cobra.Command{
		Use:   "restore FILE...",
		Short: "Send messages again that a broker has removed from its log",
		Long: "Send messages again that a broker has removed from its log, because the new master of its group did not have them.\n" +
			"The broker's log names the files, which are in the directory truncated of its store.\n\n" +
			"Messages that the cluster has are not sent: their producers have sent them again. Nor are delayed and timed messages,\n" +
			"messages of transactions, and retries; 'goddard dump commitlog FILE' shows them. The messages are stored behind newer\n" +
			"ones, possibly in other queues.",
		Example: "  goddard message restore --dry-run store/truncated/7/00000000000000123456",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.open()
			if err != nil {
				return err
			}
			defer done()
			return f.explain(f.restore(cmd, a, args))
		},
	}
	f.addTo(cmd)
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "print what would be sent, without sending")
	return cmd
}

func (f *resendFlags) restore(cmd *cobra.Command, a *admin.Conn, files []string) error {
	for _, file := range files {
		if err := inspect.CheckFormat(file); err != nil {
			return err
		}
	}
	log, err := inspect.OpenLog(files...)
	if err != nil {
		return err
	}
	defer log.Close()
	var sent, exist, failed, damaged int
	err = log.Walk(cmd.Context(), 0, math.MaxInt64, func(p *inspect.Piece) error {
		if p.Kind == inspect.DamagedPiece || p.Invalid {
			damaged++
		}
		if p.Kind != inspect.RecordPiece || p.Invalid || message.Transaction(p.Record.SysFlag) == message.TransactionRollback {
			return nil
		}
		messages, err := messageadmin.ReadRecord(p.Bytes)
		if err != nil {
			return err
		}
		return messageadmin.Restore(cmd.Context(), a, f.dryRun, messages, func(r messageadmin.Resent) error {
			switch {
			case errors.Is(r.Err, messageadmin.ErrExists):
				exist++
			case r.Err != nil:
				failed++
			default:
				sent++
			}
			return f.report(cmd, &r)
		})
	})
	if err != nil {
		return err
	}
	if f.output.value == "text" {
		verb := "sent"
		if f.dryRun {
			verb = "would be sent"
		}
		if _, err := fmt.Fprintf(cmd.OutOrStdout(), "%s %s, %d exist, %d not sent\n", counted(int64(sent), "message"), verb, exist, failed); err != nil {
			return err
		}
	}
	if damaged > 0 {
		return fmt.Errorf("damaged parts of the files: %d; 'goddard dump commitlog' shows them", damaged)
	}
	if failed > 0 {
		return fmt.Errorf("%s not sent", counted(int64(failed), "message"))
	}
	return nil
}
