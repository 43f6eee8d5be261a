// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// one returns the only message with an id: the newest one if it was stored several times.
func (f *getFlags) one(cmd *cobra.Command, a *admin.Conn, id string) (*messageadmin.Stored, error) {
	q, err := f.query(id, time.Now())
	if err != nil {
		return nil, err
	}
	found, err := f.find(cmd, a, id, q)
	if len(found) == 0 {
		return nil, err
	}
	return found[len(found)-1], nil
}

func newMessageResend() *cobra.Command {
	var f resendFlags
	var get getFlags
	var group string
	cmd := &cobra.Command{
		Use:   "resend ID [--topic TOPIC]",
		Short: "Send a copy of a message again",
		Long: "Send a copy of a message to its topic, where all groups receive it, or with --to-group to one\n" +
			"consumer group only. The copy has the same body, tag, keys, application properties and unique id.\n" +
			"For dead letters, use 'goddard dlq resend'.",
		Example: "  goddard message resend 7F0000010EBB18B4AAC216E8B7B10000 --topic orders --to-group billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			get.ClusterFlags = f.ClusterFlags
			m, err := get.one(cmd, a, args[0])
			if err != nil {
				return f.Explain(err)
			}
			if protocol.IsDeadLetterTopic(string(m.Topic)) {
				return errors.New("the message is a dead letter: use 'goddard dlq resend'")
			}
			masters, err := a.Readable(cmd.Context(), admin.Target{Broker: m.Broker})
			if err != nil {
				return f.Explain(err)
			}
			f.toGroup, f.toTopic = group != "", group == ""
			job := &messageadmin.ResendJob{Group: group, ToTopic: f.toTopic, DryRun: f.dryRun, Again: f.again, Spans: []topicadmin.QueueSpan{{
				Broker: masters[0], Topic: string(m.Topic), QueueID: m.QueueID, First: m.QueueOffset, End: m.QueueOffset + 1,
			}}}
			summary, err := messageadmin.Resend(cmd.Context(), a, job, func(r messageadmin.Resent) error { return f.report(cmd, &r) })
			if err == nil && summary.Skipped > 0 {
				return errors.New("the message was resent before: add --again to send another copy")
			}
			if err == nil && summary.Failed+summary.Sent == 0 {
				return fmt.Errorf("message %s: %w", args[0], messageadmin.ErrNoMessage)
			}
			if err == nil && summary.Failed > 0 {
				return errors.New("the message was not sent")
			}
			return f.Explain(err)
		},
	}
	f.AddTo(cmd)
	cmd.Flags().StringVarP(&get.topic, "topic", "t", "", "topic to search")
	cmd.Flags().StringVar(&group, "to-group", "", "send to this consumer group only")
	cmd.Flags().BoolVar(&f.again, "again", false, "also send the message of a given-up transaction that was resent before")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "print what would be sent, without sending")
	return cmd
}
