// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// consumeFlags holds the flags of the command consume.
type consumeFlags struct {
	command.Connection
	from   string
	follow bool
	group  string
	filter string
	sql    string
	queues []string
	max    int
	output render.Format
	bodies bodyDisplay

	tail    int
	hasTail bool // --tail was given, perhaps as 0
	grown   bool // the topic is ordered, and its queues have been multiplied
}

// Descriptions of flags that message browse also has.
const (
	fromUsage   = "where to start: beginning, latest, an OFFSET, a time (2026-01-31T08:00:00, @SECONDS, @MILLISECONDS),\nor a duration before now (10m)"
	filterUsage = "only messages with one of these tags: 'A || B'"
	sqlUsage    = "only messages whose properties match: \"price > 3\""
	queueUsage  = "only this queue: " + command.QueueSyntax + "; can be repeated"
)

func NewConsume() *cobra.Command {
	var f consumeFlags
	cmd := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Print the messages of a topic",
		Long: "Print the existing messages of a topic, and with --follow also new ones.\n\n" +
			"Without --group, the offsets of consumer groups do not change. With --group, the command joins the\n" +
			"consumer group: it shares the queues with the other members, continues at the group's offsets, and\n" +
			"runs until it is interrupted or has printed --max messages.\n\n" +
			"Without --group, restart the command if the topic is deleted and created again. Otherwise it misses\n" +
			"the first new messages.",
		Example: "  goddard consume orders\n" +
			"  goddard consume orders --tail 10\n" +
			"  goddard consume orders --follow --filter 'created || paid' --output json\n" +
			"  goddard consume orders --from 2026-01-31T08:00:00 --max 10\n" +
			"  goddard consume orders --group billing",
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args[0]) },
	}
	f.Connection.AddTo(cmd)
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.from, "from", "", fromUsage+" (default: beginning; with --follow latest)")
	flags.IntVar(&f.tail, "tail", 0, "start with the newest `N` messages of the topic")
	flags.BoolVarP(&f.follow, "follow", "f", false, "wait for new messages at the end")
	flags.StringVarP(&f.group, "group", "g", "", "join this consumer group")
	flags.StringVar(&f.filter, "filter", "", filterUsage)
	flags.StringVar(&f.sql, "sql", "", sqlUsage)
	flags.StringArrayVar(&f.queues, "queue", nil, queueUsage)
	flags.IntVarP(&f.max, "max", "m", 0, "maximum number of messages (default: no limit)")
	f.output.AddTo(cmd, "text", "json", "body")
	f.bodies.addTo(cmd)
	return cmd
}

// run reads the topic, or consumes it as a member of a group, and prints the messages.
func (f *consumeFlags) run(cmd *cobra.Command, topic string) error {
	f.hasTail = cmd.Flags().Changed("tail")
	start, err := f.start(time.Now())
	if err != nil {
		return err
	}
	filter := client.Tags(f.filter)
	if f.sql != "" {
		filter = client.SQL(f.sql)
	}
	switch {
	case f.max < 0:
		return fmt.Errorf("--max=%d: want 0 or more", f.max)
	case f.tail < 0 || f.tail > maxTail:
		return fmt.Errorf("--tail=%d: want 0 to %d", f.tail, maxTail)
	case f.hasTail && (f.from != "" || f.group != ""):
		return errors.New("--tail cannot be used together with --from or --group, which also decide where to start")
	case f.sql != "" && f.filter != "":
		return errors.New("--filter and --sql cannot be used together")
	case f.group != "" && len(f.queues) > 0:
		return errors.New("--queue and --group cannot be used together: the group assigns the queues to its members")
	}
	out := bufio.NewWriter(cmd.OutOrStdout())
	defer func() { _ = out.Flush() }()
	p := &printer{out: out, format: f.output.Value, bodies: &f.bodies, left: f.max, limited: f.max > 0}
	if f.group != "" {
		return f.Explain(f.member(cmd, topic, start, filter, p))
	}
	cluster := command.ClusterFlags{Connection: f.Connection}
	queues, err := cluster.Queues(cmd.Context(), topic, f.queues...)
	if f.follow && len(queues) > 0 && err != nil { // RocketMQ's name servers do not list a broker while it restarts.
		cmd.PrintErrf("goddard: %v\n", err)
	} else if err != nil {
		return err
	}
	return f.Explain(f.read(cmd, topic, queues, start, filter, p))
}

// checkTopic returns an error if no broker has the topic, or if the brokers refuse the group, because a member would wait forever. It
// prints a note if --from has no effect because the group has progress in the topic.
func (f *consumeFlags) checkTopic(cmd *cobra.Command, topic string) error {
	if err := protocol.CheckTopic(topic); err != nil {
		return err
	}
	a, err := f.Admin(0)
	if err != nil {
		return err
	}
	defer func() { _ = a.Close() }()
	route, err := a.TopicRoute(cmd.Context(), topic)
	if err == nil && (f.follow || f.group != "") {
		f.WarnIfUnreachable(cmd.Context(), a, route)
	}
	if err != nil || f.group == "" {
		return err
	}
	if err := groupadmin.MayConsume(cmd.Context(), a, route, topic, f.group); err != nil {
		return fmt.Errorf("consume topic %s in group %s: %w", topic, f.group, err)
	}
	_, err = f.checkGroup(cmd.Context(), a, route, topic)
	if errors.Is(err, groupadmin.ErrNoGroup) { // scripts may create the group later
		a.Notice("waiting for the consumer group: %v", err)
	} else if err != nil {
		return err
	}
	if f.from == "" {
		return nil
	}
	progress, _ := groupadmin.Progress(cmd.Context(), a, admin.AllClusters.Around(topic), f.group) // an unknown group has none
	for q, p := range progress {
		if q.Topic == topic && p.ConsumerOffset > 0 {
			cmd.PrintErrf("--from is ignored: group %s already has offsets in this topic and continues there\n", f.group)
			break
		}
	}
	return nil
}

// start parses --from.
func (f *consumeFlags) start(now time.Time) (client.Start, error) {
	switch text := strings.ToLower(strings.TrimSpace(f.from)); text {
	case "":
		if f.follow || f.hasTail {
			return client.Latest(), nil
		}
		return client.Beginning(), nil
	case "beginning", "earliest", "start":
		return client.Beginning(), nil
	case "latest", "end":
		return client.Latest(), nil
	}
	if n, err := textvalue.Int(f.from, 64); err == nil {
		if n < 0 {
			return client.Start{}, fmt.Errorf("--from %s: an offset cannot be negative", f.from)
		}
		return client.AtOffset(n), nil
	}
	at, err := command.ParseTime(f.from, now)
	if errors.Is(err, textvalue.ErrNoTime) {
		err = errors.New("want beginning, latest, an offset, a time such as 2026-01-31T08:00:00, or a duration before now such as 10m")
	}
	if err != nil {
		return client.Start{}, fmt.Errorf("--from %s: %w", f.from, err)
	}
	return client.AtTime(at), nil
}

// read prints messages without joining a group.
func (f *consumeFlags) read(cmd *cobra.Command, topic string, queues []client.Queue, start client.Start, filter client.Filter, p *printer) error {
	options := []client.ReaderOption{f.Option(), client.StartAt(start), client.ReadFilter(filter)}
	for _, q := range queues {
		options = append(options, client.ReadQueues(q))
	}
	if !f.follow {
		options = append(options, client.UntilEnd())
	}
	r, err := client.NewReader(topic, options...)
	if err != nil {
		return command.AsUsage(err)
	}
	defer func() { _ = r.Close() }()
	if err := f.checkTopic(cmd, topic); err != nil { // now that all flags are known to be valid
		return err
	}
	more := true
	if f.hasTail {
		more, err = f.printTail(cmd, topic, r, p)
	}
	if more && err == nil {
		err = f.poll(cmd, topic, r, p)
	}
	if err == nil && cmd.Context().Err() == nil && p.printed == 0 && f.filter+f.sql != "" {
		cmd.PrintErrf("no message matches the filter %s\n", f.filter+f.sql)
	}
	return err
}

// poll prints the messages of r, until r ends, --max is reached, or the command is interrupted.
func (f *consumeFlags) poll(cmd *cobra.Command, topic string, r *client.Reader, p *printer) error {
	ctx := cmd.Context()
	reached := false // the cluster answered
	unreadable := int64(0)
	warnings, polled := retryWarnings{}, time.Now()
	watch := damageWatch{flags: f, cmd: cmd, topic: topic, reader: r}
	for {
		messages, err := watch.poll(ctx)
		if errors.Is(err, io.EOF) {
			watch.finish()
		}
		switch {
		case (errors.Is(err, io.EOF) || ctx.Err() != nil) && unreadable > 0:
			return fmt.Errorf("%s skipped", render.Counted(unreadable, "message"))
		case errors.Is(err, io.EOF), ctx.Err() != nil:
			return nil
		case errors.Is(err, client.ErrUnreadable):
			unreadable++
			cmd.PrintErrf("goddard: %v\n", err)
			continue
		case errors.Is(err, protocol.ErrTierFetching) && time.Since(polled) < tierPatience:
			continue
		case err != nil && f.follow && (reached || isOutage(err)):
			warnings.print(cmd, err)
			continue
		case err != nil:
			return err
		}
		reached = true
		for _, m := range messages {
			watch.received(m)
			if more, err := p.print(m); err != nil || !more {
				return err
			}
		}
		if err := p.out.Flush(); err != nil {
			return err
		}
		polled = time.Now()
	}
}

// tierPatience is how long the command waits without any message for a slow tiered store.
const tierPatience = 15 * time.Second

// member prints messages as a member of a group.
func (f *consumeFlags) member(cmd *cobra.Command, topic string, start client.Start, filter client.Filter, p *printer) error {
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	var mu sync.Mutex // guards p and printErr
	var printErr error
	handler := func(_ context.Context, m *client.Received) error {
		mu.Lock()
		defer mu.Unlock()
		if printErr != nil || ctx.Err() != nil {
			return client.ErrUnfinished
		}
		more, err := p.print(m)
		if err == nil {
			err = p.out.Flush()
		}
		if printErr = err; err != nil || !more {
			cancel()
		}
		if err != nil {
			return client.ErrUnfinished
		}
		return nil
	}
	log := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	options := []client.ConsumerOption{
		f.Option(), client.Logger(log), client.Subscribe(topic, filter, handler), client.StartAt(start), client.Concurrency(1),
	}
	c, err := client.NewConsumer(f.group, options...)
	if err != nil {
		return err
	}
	if err = f.checkTopic(cmd, topic); err == nil && !f.grown {
		err = f.runMember(ctx, c, log, topic)
	}
	// The brokers let new queues wait for their parents only if the member locks its queues.
	if err = errors.Join(err, c.Close()); err == nil && ctx.Err() == nil {
		if c, err = client.NewConsumer(f.group, append(options, client.Orderly(0))...); err == nil {
			err = errors.Join(f.runMember(ctx, c, log, topic), c.Close())
		}
	}
	mu.Lock()
	defer mu.Unlock()
	return errors.Join(printErr, err)
}

// isOutage reports whether an error means that a broker is down, cut off or being replaced.
func isOutage(err error) bool {
	return slices.Contains([]client.Code{client.CodeConnect, client.CodeTimeout, client.CodeNoBroker, client.CodeNotAvailable, client.CodeGoAway}, client.CodeOf(err))
}

// retryWarnings contains when an error was printed last, by the address of the server. If a broker fails, each of its queues has an error every second.
type retryWarnings map[string]time.Time

func (w retryWarnings) print(cmd *cobra.Command, err error) {
	addr := ""
	if failure, ok := errors.AsType[*client.Error](err); ok {
		addr = failure.Addr
	}
	if time.Since(w[addr]) > 10*time.Second {
		w[addr] = time.Now()
		cmd.PrintErrf("goddard: %v; retrying\n", err)
	}
}
