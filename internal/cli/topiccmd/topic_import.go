// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagefile"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/parallel"
)

// importFlags holds the flags of the command topic import.
type importFlags struct {
	command.ClusterFlags
	file            string
	sources         []string
	fromLine        int
	skipBad, dryRun bool

	compacted  bool  // the topic is
	outdated   int64 // lines that the last iteration has left out, see messagefile.Newest
	passedOver bool  // --source has left out a message
}

// importResult is the result of an import, and its JSON form.
type importResult struct {
	Topic       string `json:"topic"`
	Imported    int64  `json:"imported"`
	BadLines    int64  `json:"badLines"`
	Unconfirmed int64  `json:"unconfirmed,omitempty"`
	DryRun      bool   `json:"dryRun,omitempty"`
}

// maxNamedLines limits the bad lines that the check of a file names. A file in another format has nothing else.
const maxNamedLines = 20

func newTopicImport() *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use:   "import TOPIC [FILE]",
		Short: "Send the messages in a file of JSON Lines to a topic",
		Long: "Send the messages in FILE or standard input to an existing topic, in their order. Each line is a\n" +
			"JSON object with body or bodyBase64, and optionally id, tag, keys, shardingKey, flag and properties.\n" +
			"'goddard topic export', 'goddard dlq show --output json' and the console's export of dead letters\n" +
			"write such lines. The input may be compressed with gzip.\n\n" +
			"A file is checked first: if it has bad lines, they are named and nothing is sent. From a pipe, the\n" +
			"import stops at the first bad line. An import that stops prints the --from-line that continues it.\n" +
			"Imported messages are delivered at once, even if the deduplication window of the topic has seen them\n" +
			"before.",
		Example: "  goddard topic import orders orders.jsonl\n" +
			"  goddard dlq show billing --output json | goddard topic import orders --source orders\n" +
			"  echo '{\"tag\":\"paid\",\"keys\":[\"4711\"],\"body\":\"hello\"}' | goddard topic import orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				if f.file != "" {
					return command.Usagef("FILE and --file cannot be used together")
				}
				f.file = args[1]
			}
			return f.run(cmd, args[0])
		},
	}
	f.Connection.AddTo(cmd)
	flags := cmd.Flags()
	flags.StringVarP(&f.file, "file", "f", "", "the same as FILE; - is standard input")
	flags.StringArrayVar(&f.sources, "source", nil, "only messages that come from this topic; required if the input has several; can be repeated")
	flags.IntVar(&f.fromLine, "from-line", 1, "begin with this line")
	flags.BoolVar(&f.skipBad, "skip-bad", false, "name bad lines and import the others; the exit code is then 1")
	flags.BoolVar(&f.dryRun, "dry-run", false, "check the topic and the lines, without sending")
	flags.DurationVar(&f.Timeout, "timeout", 10*time.Second, "maximum time to wait for the response of a server")
	f.Output.AddTo(cmd, "text", "json")
	return cmd
}

func (f *importFlags) run(cmd *cobra.Command, topic string) error {
	if f.fromLine < 1 {
		return command.Usagef("--from-line=%d: want at least 1", f.fromLine)
	}
	in := cmd.InOrStdin()
	if f.file != "" && f.file != "-" {
		file, err := os.Open(f.file)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()
		in = file
	} else if render.IsTerminal(in) {
		cmd.PrintErrln("enter one JSON object per line, end with Ctrl-D:")
	}
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()
	importer, err := messageadmin.NewImporter(cmd.Context(), a, topic)
	if err != nil {
		return f.Explain(err)
	}
	f.compacted = importer.Compacted()
	result := importResult{Topic: topic, DryRun: f.dryRun}
	if f.dryRun {
		result.Imported, result.BadLines, err = f.check(cmd, importer, in)
	} else if err = f.checkFile(cmd, importer, in); err == nil {
		err = f.send(cmd, importer, in, &result)
	}
	if err != nil {
		return err
	}
	return f.print(cmd, &result)
}

// messages iterates over the messages that the flags select, as messagefile.Read does. Dead letters of a group can come from several topics,
// so messages of a second topic are an error unless --source names it.
func (f *importFlags) messages(in io.Reader) iter.Seq2[*messagefile.Message, error] {
	return func(yield func(*messagefile.Message, error) bool) {
		first, from, newest := "", f.fromLine, messagefile.Newest{}
		if f.outdated = 0; f.compacted { // the lines that are imported already can have newer values
			from = 1
		}
		for m, err := range messagefile.Read(in, from) {
			bad, isBad := errors.AsType[*messagefile.LineError](err)
			switch {
			case isBad && bad.Line < f.fromLine:
				continue
			case err != nil:
			case len(f.sources) > 0:
				if !slices.Contains(f.sources, m.Topic) {
					f.passedOver = true
					continue
				}
			case m.Line < f.fromLine:
			case first == "":
				first = m.Topic
			case m.Topic != "" && m.Topic != first:
				yield(nil, fmt.Errorf("line %d has a message of topic %s, and those before it are of topic %s: choose with --source, which can be repeated",
					m.Line, render.Readable(m.Topic), render.Readable(first)))
				return
			}
			if err == nil && f.compacted {
				if outdated := newest.Outdated(m); m.Line < f.fromLine {
					continue
				} else if outdated {
					f.outdated++
					continue
				}
			}
			if !yield(m, err) {
				return
			}
		}
	}
}

// readAhead is like messages, but yields all messages that are ready together. It also ends with ctx while a pipe delivers nothing.
func (f *importFlags) readAhead(ctx context.Context, in io.Reader) iter.Seq2[[]*messagefile.Message, error] {
	return parallel.ReadAhead(ctx, f.messages(in), func(m *messagefile.Message) int { return m.Bytes })
}

// interruption names the end of a context as users know it, and returns other errors unchanged.
func interruption(err error) error {
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted")
	}
	return err
}

// checkFile returns an error if in is a regular file with bad lines. It leaves the position of the file unchanged.
func (f *importFlags) checkFile(cmd *cobra.Command, importer *messageadmin.Importer, in io.Reader) error {
	file, ok := in.(*os.File)
	if !ok || f.skipBad {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	at, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	_, bad, err := f.check(cmd, importer, io.NewSectionReader(file, at, info.Size()-at))
	switch {
	case err != nil:
		return fmt.Errorf("%w\nNothing was imported", err)
	case bad > 0:
		return fmt.Errorf("%s, so nothing was imported: correct the file, or use --skip-bad", render.Counted(bad, "bad line"))
	}
	return nil
}

// check counts messages and bad lines, and names the first bad lines.
func (f *importFlags) check(cmd *cobra.Command, importer *messageadmin.Importer, in io.Reader) (good, bad int64, err error) {
	name := func(err error) {
		if bad++; bad <= maxNamedLines {
			cmd.PrintErrln(err)
		}
	}
	for msgs, err := range f.readAhead(cmd.Context(), in) {
		if errors.As(err, new(*messagefile.LineError)) {
			name(err)
		} else if err != nil {
			return good, bad, interruption(err)
		}
		for _, m := range msgs {
			if fault := importer.Check(cmd.Context(), m); fault != nil {
				name(&messagefile.LineError{Line: m.Line, Err: fault})
			} else {
				good++
			}
		}
	}
	return good, bad, nil
}

// results sends the messages, and yields the result of each, and the errors of the input. The latter have the line 0.
func (f *importFlags) results(ctx context.Context, importer *messageadmin.Importer, in io.Reader) iter.Seq2[messageadmin.Imported, error] {
	return func(yield func(messageadmin.Imported, error) bool) {
		for msgs, err := range f.readAhead(ctx, in) {
			if err != nil && !yield(messageadmin.Imported{}, err) {
				return
			}
			for sent, err := range importer.Send(ctx, msgs) {
				if errors.Is(err, messageadmin.ErrRefused) {
					err = &messagefile.LineError{Line: sent.Line, Err: err}
				} else if err != nil {
					err = fmt.Errorf("send line %d: %w", sent.Line, f.Explain(err))
				}
				if !yield(sent, err) {
					return
				}
			}
		}
	}
}

func (f *importFlags) send(cmd *cobra.Command, importer *messageadmin.Importer, in io.Reader, result *importResult) error {
	next, shown := f.fromLine, time.Now() // next is the first line that was not handled
	for sent, err := range f.results(cmd.Context(), importer, in) {
		next = max(next, sent.Line)
		bad, isBad := errors.AsType[*messagefile.LineError](err)
		if isBad {
			next = bad.Line
		}
		switch {
		case isBad && f.skipBad:
			cmd.PrintErrln(err)
			result.BadLines++
		case err != nil:
			return fmt.Errorf("%w\nImported %s. Continue with --from-line %d", interruption(err), render.Counted(result.Imported, "message"), next)
		case !sent.Confirmed:
			result.Unconfirmed++
			fallthrough
		default:
			result.Imported++
		}
		if next++; time.Since(shown) > 10*time.Second {
			shown = time.Now()
			cmd.PrintErrf("imported %s so far, up to line %d\n", render.Counted(result.Imported, "message"), next-1)
		}
	}
	return nil
}

// print prints the result, and returns an error if there were bad lines.
func (f *importFlags) print(cmd *cobra.Command, r *importResult) (err error) {
	verb := "imported"
	if r.DryRun {
		verb = "would import"
	}
	if f.Output.Value == "json" {
		err = render.PrintJSON(cmd.OutOrStdout(), r)
	} else {
		_, err = render.Fprintf(cmd.OutOrStdout(), "%s %s into topic %s\n", verb, render.Counted(r.Imported, "message"), r.Topic)
	}
	if f.outdated > 0 {
		cmd.PrintErrf("goddard: left out %s, because earlier lines have newer values of the same keys\n", render.Counted(f.outdated, "message"))
	}
	if r.Unconfirmed > 0 {
		cmd.PrintErrf("goddard: disks or replicas have not yet confirmed %s: see 'goddard cluster describe'\n", render.Counted(r.Unconfirmed, "message"))
	}
	switch {
	case err != nil:
	case r.BadLines > 0:
		err = errors.New(render.Counted(r.BadLines, "bad line"))
	case r.Imported == 0 && f.passedOver:
		err = errors.New("--source selects no message: compare it with the fields topic and originalTopic of the lines")
	case r.Imported+f.outdated == 0 && f.fromLine > 1:
		err = fmt.Errorf("--from-line=%d: the input has no message from there on", f.fromLine)
	}
	return err
}
