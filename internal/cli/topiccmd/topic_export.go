// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/messagecmd"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// exportFlags holds the flags of the command topic export.
type exportFlags struct {
	command.ClusterFlags
	file, from string
	choice     messagecmd.ChoiceFlags
	queues     []string
	latest     bool
}

func newTopicExport() *cobra.Command {
	var f exportFlags
	cmd := &cobra.Command{
		Use:   "export TOPIC",
		Short: "Write the messages of a topic as JSON Lines",
		Long: "Write the messages that a topic has now, one JSON object per line, with id, tag, keys, properties\n" +
			"and body. A body that is not UTF-8 is in base64. Queues follow each other, each with its oldest\n" +
			"message first. Offsets of consumer groups do not change.\n\n" +
			"If a broker group is down, the command writes the messages of the others, and then fails.\n\n" +
			"'goddard topic import' reads the result.",
		Example: "  goddard topic export orders --file orders.jsonl\n" +
			"  goddard topic export orders --from 2h | gzip > orders.jsonl.gz\n" +
			"  goddard topic export %DLQ%billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			sel, err := f.selection()
			if err != nil {
				return command.AsUsage(err)
			}
			queues, err := f.Queues(cmd.Context(), args[0], f.queues...)
			if err != nil {
				return err
			}
			return f.Explain(f.run(cmd, args[0], queues, sel))
		},
	}
	f.AddWith(cmd, "json")
	flags := cmd.Flags()
	flags.StringVarP(&f.file, "file", "f", "", "write to this file, which appears at the end (default: standard output)")
	flags.StringVar(&f.from, "from", "", "only messages stored since this time (2026-01-31T08:00:00, @SECONDS, @MILLISECONDS) or duration before now (10m)")
	flags.StringVar(&f.choice.Until, "until", "", "only messages stored up to this time")
	flags.StringVarP(&f.choice.Key, "key", "k", "", "only messages with this key")
	flags.StringArrayVar(&f.queues, "queue", nil, "only this queue: "+command.QueueSyntax+"; can be repeated")
	flags.BoolVar(&f.latest, "latest", false, "only the newest message of each key, without deleted keys")
	return cmd
}

// selection converts the flags that select messages within their queues.
func (f *exportFlags) selection() (messageadmin.Selection, error) {
	if f.from != "" {
		if _, err := command.ParseTime(f.from, time.Now()); err != nil {
			return messageadmin.Selection{}, fmt.Errorf("--from %s: %w", f.from, err)
		}
		f.choice.From = []string{f.from}
	}
	return f.choice.Selection(time.Now())
}

func (f *exportFlags) run(cmd *cobra.Command, topic string, queues []client.Queue, sel messageadmin.Selection) error {
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()
	spans, err := topicadmin.Spans(cmd.Context(), a, f.Target, topic)
	missed, err := messageadmin.Unreached(cmd.Context(), a, f.Target, topic, spans, err)
	if err != nil {
		return err
	}
	if spans, err = f.narrow(cmd.Context(), a, topic, queues, spans, &sel); err != nil {
		return errors.Join(err, missed)
	}
	// The route is read after the queues, because it shows a growth before the new queues have messages.
	route, err := a.TopicRoute(cmd.Context(), topic)
	if err != nil {
		return errors.Join(err, missed)
	}
	var last messageadmin.LastValues
	if f.latest {
		if last, err = messageadmin.FindLastValues(cmd.Context(), a, spans, &sel); err != nil {
			return err
		}
	}
	var count int64
	err = writeWhole(f.file, cmd.OutOrStdout(), func(w io.Writer) error {
		for m, err := range sel.AllMessages(cmd.Context(), a, spans) {
			if cmd.Context().Err() != nil {
				return errors.New("interrupted")
			}
			if err != nil {
				return err
			}
			if f.latest && !last.Has(m) {
				continue
			}
			line := exportLineOf(m, route.FirstQueues())
			if line.Fault != "" {
				cmd.PrintErrf("goddard: the body at %s is exported as it is stored: %s\n", m.Place(), line.Fault)
			}
			if err := render.PrintJSON(w, line); err != nil {
				return err
			}
			count++
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("the export is incomplete: %w", err)
	}
	var groups []string
	for _, s := range spans {
		groups = append(groups, s.Broker.Name)
	}
	cmd.PrintErrf("exported %s of topic %s at %s\n", render.Counted(count, "message"), topic, strings.Join(slices.Compact(groups), ", "))
	if missed != nil && len(f.queues) == 0 {
		return fmt.Errorf("the export is incomplete: %w", missed)
	}
	return nil
}

// narrow returns the parts of the queues that the flags select.
func (f *exportFlags) narrow(
	ctx context.Context, a *admin.Conn, topic string, queues []client.Queue, all []topicadmin.QueueSpan, sel *messageadmin.Selection,
) ([]topicadmin.QueueSpan, error) {
	if len(all) == 0 {
		return nil, fmt.Errorf("topic %s has no queues", topic)
	}
	chosen := map[int]bool{}
	for _, q := range queues {
		i := slices.IndexFunc(all, func(s topicadmin.QueueSpan) bool { return s.Broker.Name == q.Broker && int(s.QueueID) == q.ID })
		if i < 0 {
			return nil, fmt.Errorf("--queue %s:%d: there is no such queue, see 'goddard topic describe %s'", q.Broker, q.ID, topic)
		}
		chosen[i] = true
	}
	var spans []topicadmin.QueueSpan
	for i, s := range all {
		if chosen[i] || len(chosen) == 0 {
			spans = append(spans, s)
		}
	}
	return messageadmin.Since(ctx, a, spans, sel.Since)
}

// exportLineOf returns the JSON form of a message with each value in one place, so that a script can change or remove it.
// firstQueues is the number of queues before the topic has grown, or 0.
func exportLineOf(m *messageadmin.Stored, firstQueues int32) messagecmd.StoredLine {
	line := messagecmd.StoredLineOf(m)
	if firstQueues > 0 && m.QueueID >= firstQueues {
		line.AncestorQueue = new(m.QueueID % firstQueues)
	}
	line.Tombstone = m.IsTombstone()
	delete(line.System, message.PropUniqueKey)
	delete(line.System, message.PropTags)
	line.Keys = strings.Fields(m.Property(message.PropKeys)) // an import trims keys, so other white space must stay in System
	if line.System[message.PropKeys] == strings.Join(line.Keys, message.KeySeparator) {
		delete(line.System, message.PropKeys)
	}
	maps.DeleteFunc(line.Properties, func(name, value string) bool { return !utf8.ValidString(name) || !utf8.ValidString(value) })
	return line
}

// writeWhole calls write for a file, which gets its name only if write succeeds. Without a name it writes to standard output, and a device or
// a pipe is written directly.
func writeWhole(name string, stdout io.Writer, write func(io.Writer) error) error {
	buffered := func(w io.Writer) error {
		buffer := bufio.NewWriterSize(w, 64<<10)
		if err := write(buffer); err != nil {
			_ = buffer.Flush() // ends the last line
			return err
		}
		return buffer.Flush()
	}
	if name == "" || name == "-" {
		return buffered(stdout)
	}
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return fmt.Errorf("--file: %w", err)
		}
		return errors.Join(buffered(file), file.Close())
	}
	file, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*.part")
	if err != nil {
		return fmt.Errorf("--file %s: %w", name, command.Cause(err))
	}
	if err = errors.Join(buffered(file), file.Sync(), file.Close()); err == nil {
		err = os.Rename(file.Name(), name)
	}
	if err != nil {
		_ = os.Remove(file.Name())
	}
	return err
}
