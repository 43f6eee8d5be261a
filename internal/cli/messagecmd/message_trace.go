// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagestory"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// traceFlags holds the flags of the command message trace.
type traceFlags struct {
	command.ClusterFlags
	key, topic, traceTopic string
	since, until           string
	limit                  int
}

func newMessageTrace() *cobra.Command {
	var f traceFlags
	cmd := &cobra.Command{
		Use:   "trace (ID | --key KEY)",
		Short: "Show what happened to a message",
		Long: "Show what happened to a message: where it was stored, what it waits for, and what each consumer group\n" +
			"has done with it, including retries and dead letters. This needs no set-up. ID is the unique id, as\n" +
			"printed by 'goddard produce', or an offset id.\n\n" +
			"If clients have tracing enabled (Java: enableMsgTrace, enableTrace; Goddard's Go client: Trace), their\n" +
			"events join the list after some seconds. They add which client handled the message, and how long it took.",
		Example: "  goddard message trace --key 4711\n" +
			"  goddard message trace 7F0000010EBB18B4AAC216E8B7B10000 --output json",
		RunE: func(cmd *cobra.Command, args []string) error {
			q, err := f.query(args, time.Now())
			if err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			teller := &messagestory.Teller{
				Conn:       a,
				Target:     f.Target,
				Namespace:  command.NamespaceOf(cmd),
				TraceTopic: cmp.Or(f.traceTopic, namespace.Full(command.NamespaceOf(cmd), protocol.TopicTrace)),
				Max:        f.limit,
			}
			result, err := teller.Find(cmd.Context(), q)
			if err := f.print(cmd, result); err != nil {
				return err
			}
			if err == nil && len(result.Stories) == 0 {
				err = fmt.Errorf("%w: no message has the key or id %q", messageadmin.ErrNoMessage, cmp.Or(q.ID, q.Key))
			}
			return f.Explain(err)
		},
	}
	f.AddTo(cmd)
	flags := cmd.Flags()
	flags.StringVarP(&f.key, "key", "k", "", "messages with this key")
	flags.StringVarP(&f.topic, "topic", "t", "", "topic that the message was sent to (default: all topics)")
	flags.StringVar(&f.traceTopic, "trace-topic", "",
		"topic that contains the trace events; --namespace applies only to the default (default "+protocol.TopicTrace+")")
	flags.StringVar(&f.since, "from", "",
		"only messages and trace events stored since a time (2026-01-31T08:00:00, @SECONDS, @MILLISECONDS) or duration before now (10m)")
	flags.StringVar(&f.until, "until", "", "only messages and trace events stored before this time")
	flags.IntVarP(&f.limit, "limit", "m", 0, "maximum number of messages, and of trace messages per broker, the newest ones (default 64)")
	return cmd
}

func (f *traceFlags) query(args []string, now time.Time) (messagestory.Query, error) {
	q := messagestory.Query{Topic: f.topic, Key: f.key}
	if len(args) > 0 {
		q.ID = args[0]
	}
	if (q.ID == "") == (q.Key == "") {
		return q, errors.New("no message specified: use either an ID or --key")
	}
	if f.limit < 0 {
		return q, fmt.Errorf("--limit=%d: want 0 or more", f.limit)
	}
	var err error
	q.Since, q.Until, err = command.ParseBounds(f.since, f.until, textvalue.Clock{Now: now})
	return q, err
}

// traceLine is the JSON form of a step.
type traceLine struct {
	ID      string `json:"id"`
	Event   string `json:"event"`        // is a messagestory.Kind, but all traced attempts are "consumed"
	At      string `json:"at,omitempty"` // is empty for the present
	Topic   string `json:"topic,omitempty"`
	Group   string `json:"group,omitempty"`
	Client  string `json:"client,omitempty"`
	Broker  string `json:"broker,omitempty"` // that it was sent to, its address
	CostMS  *int64 `json:"costMs,omitempty"`
	Retries *int32 `json:"retries,omitempty"` // before this attempt
	Status  string `json:"status"`            // is "not reported" unless the step is traced
	Type    string `json:"type,omitempty"`
	Tags    string `json:"tags,omitempty"`
	Keys    string `json:"keys,omitempty"`
	Bytes   int64  `json:"bytes,omitempty"`
	Region  string `json:"region,omitempty"`

	OffsetID      string `json:"offsetId,omitempty"`
	TransactionID string `json:"transactionId,omitempty"`

	Text   string `json:"text"`
	Traced bool   `json:"traced"`
	Reason string `json:"reason,omitempty"`
	// StoredIn and Place locate the copy that was stored in this step.
	StoredIn string `json:"storedIn,omitempty"`
	Place    string `json:"place,omitempty"`
}

func traceLineOf(s *messagestory.Story, step *messagestory.Step) *traceLine {
	line := &traceLine{
		ID:     s.ID,
		Event:  string(step.Kind),
		At:     render.MillisJSON(step.Time.UnixMilli()),
		Topic:  s.Topic,
		Group:  step.Group,
		Client: step.Client,
		Status: statusText(false, false),
		Text:   step.Text.String(),
		Traced: step.Traced(),
		Reason: step.Reason,
	}
	if c := step.Copy; c != nil {
		line.StoredIn, line.Place = c.Topic, c.Place().String()
	}
	if step.Event != nil {
		line.setEvent(step.Kind, step.Event)
	}
	if step.Handling != nil {
		line.setHandling(step.Handling)
	}
	return line
}

func (line *traceLine) setEvent(kind messagestory.Kind, e *messageadmin.ClientEvent) {
	line.Topic, line.Group = e.Topic, e.Group
	line.Broker, line.Region = e.StoreHost, e.Region
	line.Tags, line.Keys = e.Tags, e.Keys
	line.Status = statusText(e.Success, e.HasSuccess)
	switch kind {
	case messagestory.Sent:
		line.CostMS = &e.Cost
		line.Type = e.Type.String()
		line.Bytes = e.Bytes
		line.OffsetID = e.OffsetID
	case messagestory.Transaction:
		line.Type = e.Type.String()
		line.TransactionID = e.TransactionID
		line.Status = e.State
		if e.FromCheck {
			line.Status += " after a check by the broker"
		}
	}
}

func (line *traceLine) setHandling(h *messageadmin.Handling) {
	line.Event = string(messagestory.Consumed)
	line.Group = h.Group
	line.Retries = &h.Retries
	line.Status = "no end reported"
	if h.Ended {
		line.CostMS = &h.Cost
		line.Status = statusText(h.Success, true)
	}
	if h.Ended && h.HasCode && !h.Success {
		line.Status = h.ReturnCode.String()
	}
}

func statusText(success, known bool) string {
	switch {
	case !known:
		return "not reported"
	case success:
		return "success"
	}
	return "failed"
}

// print prints the stories, and to standard error what may be missing.
func (f *traceFlags) print(cmd *cobra.Command, result *messagestory.Result) error {
	printStory := printStoryText
	if f.Output.Value == "json" {
		printStory = printStoryJSON
	}
	for _, s := range result.Stories {
		if err := printStory(cmd.OutOrStdout(), s); err != nil {
			return err
		}
	}
	for _, fault := range result.TraceFaults {
		cmd.PrintErrf("goddard: skipped: %v\n", fault)
	}
	if result.TracesCut {
		most := cmp.Or(f.limit, messageadmin.DefaultKeyMax)
		cmd.PrintErrf("goddard: older events are missing: a broker has more than %d trace messages; raise --limit\n", most)
	}
	for _, note := range result.Notes {
		cmd.PrintErrln(render.Readable(note.String()))
	}
	return nil
}

func printStoryJSON(w io.Writer, s *messagestory.Story) error {
	for i := range s.Steps {
		if err := render.PrintJSON(w, traceLineOf(s, &s.Steps[i])); err != nil {
			return err
		}
	}
	return nil
}

func printStoryText(w io.Writer, s *messagestory.Story) error {
	title := render.Readable(s.ID)
	for _, part := range []struct{ name, value string }{{"topic", s.Topic}, {"tag", s.Tag}, {"keys", s.Keys}} {
		if part.value != "" {
			title += "  " + part.name + "=" + render.Readable(part.value)
		}
	}
	if _, err := render.Fprintln(w, title); err != nil {
		return err
	}
	rows := render.Table{Head: []string{"AT", "STEP", "WHAT HAPPENED"}}
	for i := range s.Steps {
		step := &s.Steps[i]
		at := "now"
		if !step.Time.IsZero() {
			at = render.MillisText(step.Time.UnixMilli())
		}
		rows.Add(at, string(step.Kind), render.Readable(step.Text.String())+details(step, traceLineOf(s, step)))
	}
	return rows.Print(w)
}

// details returns what the text of a step leaves out, in parentheses, or "".
func details(step *messagestory.Step, line *traceLine) string {
	var parts []string
	if step.Reason != "" {
		parts = append(parts, "reason: "+render.Readable(step.Reason))
	}
	if step.Client != "" && (line.Traced || step.Kind == messagestory.Sent) {
		parts = append(parts, "client "+render.Readable(step.Client))
	}
	if line.Broker != "" {
		parts = append(parts, "broker "+render.Readable(line.Broker))
	}
	if line.CostMS != nil {
		parts = append(parts, fmt.Sprintf("%d ms", *line.CostMS))
	}
	if step.Kind == messagestory.Failed || step.Kind == messagestory.Transaction {
		parts = append(parts, render.Readable(line.Status))
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}
