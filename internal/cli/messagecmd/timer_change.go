// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// timerChange is a command that ends the wait of timed messages.
type timerChange struct {
	command.ClusterFlags
	confirm command.Confirmation
	choice  timerChoice

	apply    func(ctx context.Context, a *admin.Conn, t admin.Target, handle string) error
	question string // is a format with the number of messages
	done     string // is printed for each message
	loses    bool   // the messages are never delivered
}

func newTimerCancel() *cobra.Command {
	f := &timerChange{apply: messageadmin.CancelTimer, question: "Cancel %s? Consumers will not receive them.", done: "cancelled"}
	f.loses = true
	return f.attach(&cobra.Command{
		Use:   "cancel (ID... [--topic TOPIC] | --topic TOPIC [--from TIME] [--until TIME])",
		Short: "Cancel timed messages",
		Long: "Cancel timed messages, so that they are never delivered. ID is the unique id of a message or its\n" +
			"recall handle, which 'goddard produce' prints. With only --topic, cancel all messages of a topic,\n" +
			"or those that are due in a range of time.",
		Example: "  goddard timer cancel 7F0000010EBB18B4AAC216E8B7B10000\n" +
			"  goddard timer cancel --topic reminders --from 2026-01-31 --until 2026-02-01",
	})
}

func newTimerDeliver() *cobra.Command {
	f := &timerChange{apply: messageadmin.DeliverTimer, question: "Deliver %s now?", done: "delivered"}
	return f.attach(&cobra.Command{
		Use:   "deliver (ID... [--topic TOPIC] | --topic TOPIC [--from TIME] [--until TIME])",
		Short: "Deliver timed messages now",
		Long: "Deliver timed messages now. They are not delivered again at their time. ID is the unique id of a\n" +
			"message or its recall handle, which 'goddard produce' prints. With only --topic, deliver all messages\n" +
			"of a topic, or those that are due in a range of time.",
		Example: "  goddard timer deliver 7F0000010EBB18B4AAC216E8B7B10000\n" +
			"  goddard timer deliver --topic unpaid-orders --until 30m",
	})
}

// attach adds the flags and the function to a command, and returns it.
func (f *timerChange) attach(cmd *cobra.Command) *cobra.Command {
	cmd.RunE = f.run
	f.AddTo(cmd)
	if f.loses {
		f.confirm.AddForLoss(cmd)
	} else {
		f.confirm.AddTo(cmd)
	}
	f.choice.addTo(cmd)
	return cmd
}

func (f *timerChange) run(cmd *cobra.Command, names []string) error {
	q, err := f.choice.query(time.Now())
	switch {
	case err != nil:
		return err
	case len(names) == 0 && q.Topic == "":
		return errors.New("no message specified: use an ID or --topic")
	case len(names) > 0 && (f.choice.from != "" || f.choice.until != ""):
		return errors.New("an ID cannot be used together with --from or --until")
	}
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()
	if len(names) > 0 {
		return f.Explain(f.changeNamed(cmd, a, names))
	}
	return f.Explain(f.changeAll(cmd, a, q))
}

// finder returns a function that finds the recall handle for an id. The search in all topics needs rights to all of
// them, so with --topic it reads that topic's list instead.
func (f *timerChange) finder(ctx context.Context, a *admin.Conn) func(id string) (string, error) {
	if f.choice.topic == "" {
		return func(id string) (string, error) {
			handle, err := messageadmin.RecallHandle(ctx, a, f.Target, id)
			if admin.IsCode(err, protocol.NoPermission) {
				err = fmt.Errorf("%w; name the message's topic with --topic", err)
			}
			return handle, err
		}
	}
	waiting, err := messageadmin.Timers(ctx, a, f.Target, messageadmin.TimerQuery{Topic: f.choice.topic})
	return func(id string) (string, error) {
		i := slices.IndexFunc(waiting, func(t messageadmin.Timer) bool { return t.UniqueID == id })
		if i < 0 {
			return "", cmp.Or(err, fmt.Errorf("topic %s has no waiting message with this id", f.choice.topic))
		}
		return waiting[i].RecallHandle, nil
	}
}

func (f *timerChange) changeNamed(cmd *cobra.Command, a *admin.Conn, names []string) error {
	var handles []string
	var errs []error
	find := f.finder(cmd.Context(), a)
	for _, name := range names {
		handle := name
		if _, err := protocol.ParseRecallHandle(name); err != nil {
			if handle, err = find(name); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", name, err))
				continue
			}
		}
		switch h, _ := protocol.ParseRecallHandle(handle); {
		case !command.InNamespace(cmd, h.Topic):
			errs = append(errs, fmt.Errorf("%s: %w", name, errOtherNamespace))
		case f.choice.topic != "" && f.choice.topic != h.Topic:
			errs = append(errs, fmt.Errorf("%s: the message belongs to topic %s", name, h.Topic))
		default:
			handles = append(handles, handle)
		}
	}
	return errors.Join(append(errs, f.change(cmd, a, handles))...)
}

func (f *timerChange) changeAll(cmd *cobra.Command, a *admin.Conn, q messageadmin.TimerQuery) error {
	found, err := messageadmin.Timers(cmd.Context(), a, f.Target, q)
	var handles []string
	for _, t := range found {
		handles = append(handles, t.RecallHandle)
	}
	if len(found) == 0 && err == nil && f.Output.Value == "text" {
		_, err = render.Fprintf(cmd.OutOrStdout(), "topic %s has no such timed messages\n", q.Topic)
	}
	return errors.Join(err, f.change(cmd, a, handles))
}

func (f *timerChange) change(cmd *cobra.Command, a *admin.Conn, handles []string) error {
	if len(handles) > 0 {
		what := change.Known{Asks: change.AskPerson}
		if f.loses {
			what.Asks = change.AskAlways
		}
		if err := f.confirm.Confirm(cmd, what, fmt.Sprintf(f.question, render.Counted(int64(len(handles)), "message"))); err != nil {
			return err
		}
	}
	var errs []error
	for i, handle := range handles {
		if cmd.Context().Err() != nil {
			errs = append(errs, fmt.Errorf("interrupted after %d of %s", i, render.Counted(int64(len(handles)), "message")))
			break
		}
		if err := f.apply(cmd.Context(), a, f.Target, handle); err != nil {
			errs = append(errs, err)
			continue
		}
		if err := f.report(cmd, handle); err != nil {
			return err
		}
	}
	return errors.Join(errs...)
}

func (f *timerChange) report(cmd *cobra.Command, handle string) error {
	h, _ := protocol.ParseRecallHandle(handle)
	if f.Output.Value == "json" {
		return render.PrintJSON(cmd.OutOrStdout(), struct {
			ID     string `json:"id"`
			Topic  string `json:"topic"`
			Broker string `json:"broker"`
			Done   string `json:"done"` // cancelled or delivered
		}{h.ID, h.Topic, h.Broker, f.done})
	}
	_, err := render.Fprintf(cmd.OutOrStdout(), "%s  topic %s  %s\n", h.ID, h.Topic, f.done)
	return err
}
