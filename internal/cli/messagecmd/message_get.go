// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagestory"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// getFlags holds the flags of the command message get.
type getFlags struct {
	command.ClusterFlags
	bodies                bodyDisplay
	topic, key, uniqueKey string
	since, until          string
	limit                 int
	groups                bool
}

func newMessageGet() *cobra.Command {
	var f getFlags
	cmd := &cobra.Command{
		Use:   "get (ID | --key KEY | --unique-key ID) [--topic TOPIC]",
		Short: "Show messages by id or key",
		Long: "Show a message by its id, or the messages with a key. Without --topic, all topics are searched.\n\n" +
			"There are two kinds of ids. The unique id is created by the client of the sender, and printed by\n" +
			"'goddard produce'. The offset id contains the address of the\n" +
			"broker and the position in its log. Retried messages and dead letters have the unique id of the\n" +
			"original, and are in the topics %RETRY%GROUP and %DLQ%GROUP. 'goddard message trace' shows them all\n" +
			"as one story.",
		Example: "  goddard message get 7F0000010EBB18B4AAC216E8B7B10000 --topic orders\n" +
			"  goddard message get --key 4711 --groups",
		RunE: func(cmd *cobra.Command, args []string) error {
			id := ""
			if len(args) > 0 {
				id = args[0]
			}
			q, err := f.query(id, time.Now())
			if err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			found, err := f.findAnywhere(cmd, a, id, q)
			for _, m := range found {
				if err := f.bodies.printStored(cmd.OutOrStdout(), f.Output.Value, m); err != nil {
					return err
				}
				if f.groups {
					if err := printTracks(cmd, a, f.Output.Value, m); err != nil {
						return f.Explain(err)
					}
				}
			}
			reportLimit(cmd, found, cmp.Or(q.Max, messageadmin.DefaultKeyMax))
			return f.Explain(err)
		},
	}
	f.AddWith(cmd, "text", "json", "body")
	f.bodies.addTo(cmd)
	flags := cmd.Flags()
	flags.StringVarP(&f.topic, "topic", "t", "", "topic to search (default: all topics except system topics)")
	flags.StringVarP(&f.key, "key", "k", "", "messages with this key")
	flags.StringVar(&f.uniqueKey, "unique-key", "", "message with this unique id, even if it looks like an offset id")
	flags.StringVar(&f.since, "from", "", "only messages stored since a time (2026-01-31T08:00:00, @SECONDS, @MILLISECONDS) or duration before now (10m)")
	flags.StringVar(&f.until, "until", "", "only messages stored before this time")
	flags.BoolVar(&f.groups, "groups", false, "show what each consumer group has done with the message")
	flags.IntVarP(&f.limit, "limit", "m", 0, "maximum number of messages per broker, the newest ones (default 64)")
	return cmd
}

// reportLimit prints to standard error which brokers may have more messages than were shown.
func reportLimit(cmd *cobra.Command, found []*messageadmin.Stored, limit int) {
	shown := map[string]int{}
	for _, m := range found {
		if shown[m.Broker]++; shown[m.Broker] == limit {
			cmd.PrintErrf("%s may have more than the %s shown: use a higher --limit\n", m.Broker, render.Counted(int64(limit), "message"))
		}
	}
}

// trackTexts describes what a group has done with a message. For groups that pop, popTexts comes first.
var (
	trackTexts = map[string]string{
		protocol.StatusWaiting:      "not consumed yet",
		protocol.StatusInFlight:     "in flight",
		protocol.StatusAcknowledged: "acknowledged",
		protocol.StatusPassed:       "consumed",
		protocol.StatusFiltered:     "skipped: the filter of the group excludes it",
		protocol.StatusDeadLetter:   "dead letter",
		protocol.StatusBroadcast:    "unknown: the group is in broadcasting mode",
		protocol.StatusUnknown:      "unknown: the group pulls by itself",
	}
	popTexts = map[string]string{protocol.StatusWaiting: "waiting", protocol.StatusPassed: "acknowledged or skipped", protocol.StatusFiltered: "filtered"}
)

// printTracks prints what each consumer group has done with a message.
func printTracks(cmd *cobra.Command, a *admin.Conn, format string, m *messageadmin.Stored) error {
	teller := &messagestory.Teller{Conn: a, Namespace: command.NamespaceOf(cmd)}
	result, err := teller.Of(cmd.Context(), m)
	if err != nil {
		return err
	}
	tracks := result.Stories[0].Groups(m)
	rows := render.Table{Head: []string{"GROUP", "MESSAGE"}}
	for _, t := range tracks {
		state := trackTexts[t.Status]
		if t.Pops {
			state = cmp.Or(popTexts[t.Status], state)
		} else if t.Status == protocol.StatusPassed && t.Offline { // its filter is not known
			state = "consumed or skipped"
		}
		if t.Status == protocol.StatusOtherSide {
			state = "goes to " + t.Side + " instead"
		}
		if t.Err != nil {
			state = "unknown: " + t.Err.Error()
		}
		if format == "json" {
			if err := render.PrintJSON(cmd.OutOrStdout(), map[string]string{"id": m.ID(), "group": t.Name, "state": state, "status": t.Status}); err != nil {
				return err
			}
			continue
		}
		rows.Add(t.Name, state)
	}
	if len(tracks) == 0 {
		render.ReportNone(cmd, format, "consumer groups of the topic")
	}
	return rows.Print(cmd.OutOrStdout())
}

func (f *getFlags) query(id string, now time.Time) (messageadmin.KeyQuery, error) {
	q := messageadmin.KeyQuery{Topic: f.topic, Key: f.key, Max: f.limit}
	given := 0
	for _, text := range []string{id, f.key, f.uniqueKey} {
		if text != "" {
			given++
		}
	}
	switch {
	case id != "" && given > 1:
		return q, fmt.Errorf("a message id (%s) cannot be used together with --key or --unique-key; to specify a topic, use --topic", id)
	case given != 1:
		return q, errors.New("no message specified: use an ID, --key or --unique-key")
	case f.limit < 0:
		return q, fmt.Errorf("--limit=%d: want 0 or more", f.limit)
	case f.key == "":
		q.Key, q.Unique = id+f.uniqueKey, true
	}
	var err error
	q.Since, q.Until, err = command.ParseBounds(f.since, f.until, textvalue.Clock{Now: now})
	return q, err
}

var errNoOffsetID = errors.New("message id not found; add --topic to search by unique id")

var errOtherNamespace = errors.New("the message is not in the namespace: --namespace '' allows all namespaces")

// find returns the messages of a query. If id is set, it may also be an offset id.
func (f *getFlags) find(cmd *cobra.Command, a *admin.Conn, id string, q messageadmin.KeyQuery) ([]*messageadmin.Stored, error) {
	search := messageadmin.ByKey
	if id != "" {
		search = messageadmin.ByID
	}
	found, err := search(cmd.Context(), a, f.Target, q)
	for _, m := range found { // an offset id can lead to any topic
		if !namespace.Holds(command.NamespaceOf(cmd), &m.Record) {
			return nil, fmt.Errorf("%s: %w", id, errOtherNamespace)
		}
	}
	if err == nil && len(found) == 0 && q.Topic == "" {
		return nil, fmt.Errorf("%s: %w", id, errNoOffsetID)
	}
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("%w: the search of topic %s for %q has no result", messageadmin.ErrNoMessage, q.Topic, q.Key)
	}
	return found, err
}
