// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/accesscmd"
	"github.com/goddard-mq/goddard/internal/cli/backupcmd"
	"github.com/goddard-mq/goddard/internal/cli/buildinfo"
	"github.com/goddard-mq/goddard/internal/cli/clustercmd"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/contextcmd"
	"github.com/goddard-mq/goddard/internal/cli/groupcmd"
	"github.com/goddard-mq/goddard/internal/cli/hints"
	"github.com/goddard-mq/goddard/internal/cli/messagecmd"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/cli/servercmd"
	"github.com/goddard-mq/goddard/internal/cli/storecmd"
	"github.com/goddard-mq/goddard/internal/cli/topiccmd"
	"github.com/goddard-mq/goddard/internal/environ"
)

// These are the exit codes of the program.
const (
	exitOK     = 0
	exitFailed = 1 // The command failed.
	exitUsage  = 2 // The arguments were invalid, and the command did nothing.
	exitDrift  = 3 // A dry run with --exit-code has found changes.
)

// Main runs the command line of this process and returns its exit code.
func Main() int {
	ctx, stop := interruptible(context.Background())
	defer stop()
	return Run(ctx, servercmd.OwnArgs(os.Args), os.Stdin, os.Stdout, os.Stderr)
}

// Run runs one command line and returns the exit code. The command stops when ctx ends.
func Run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer) int {
	out = render.Stdout(out)
	errOut = render.Stderr(errOut)
	args, err := servercmd.WithoutScript(args)
	if err != nil {
		_, _ = render.Fprintf(errOut, "goddard: %v\n", err)
		return exitUsage
	}
	ctx, attempt := command.NewAttempt(ctx)
	root := commandsFor(args)
	if command.AsksForCompletion(args) {
		command.CompleteFlags(root)
	}
	root.SetArgs(servercmd.WithProxyOptions(args))
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		command.BeginUnlessClient(cmd)
		return hints.Check(cmd, args)
	}
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(errOut)
	cmd, err := root.ExecuteContextC(ctx)
	command.WarnOfDetachedValues(cmd, args)
	if err != nil {
		_, _ = render.Fprintf(errOut, "goddard: %v\n", err)
	}
	for _, hint := range hints.For(cmd, args, err != nil) {
		_, _ = render.Fprintln(errOut, "goddard: "+hint)
	}
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, command.ErrDrift):
		return exitDrift
	case !attempt.HadInvalidArguments(err):
		return exitFailed
	default:
		_, _ = render.Fprintf(errOut, "See '%s --help'.\n", cmd.CommandPath())
		return exitUsage
	}
}

// These are the ids of the sections in the help's list of commands.
const (
	groupServers  = "servers"
	groupMessages = "messages"
	groupCluster  = "cluster"
	groupStore    = "store"
	groupRocketMQ = "rocketmq"
)

// firstSteps is the start of the help. A test runs these lines.
const firstSteps = `  goddard server --dev                             # start a server, and go on in a second terminal
  goddard topic create orders                      # create a topic
  goddard produce orders hello                     # send a message
  goddard consume orders --group billing --max 1   # consume it in a group
  goddard group describe billing                   # check what the group has consumed
`

// Commands returns the tree of all commands. The reference page of the commands is generated from this tree.
func Commands() *cobra.Command { return newRoot(addAll) }

// commandsFor returns a tree that can run a command line. That of a server lacks the other commands, which would take
// memory for as long as the server runs.
func commandsFor(args []string) *cobra.Command {
	if len(args) > 0 && args[0] == "server" {
		return newRoot(func(root *cobra.Command) { addTo(root, groupServers, servercmd.NewServer()) })
	}
	return Commands()
}

// newRoot returns the root command, with the commands that add puts below it.
func newRoot(add func(root *cobra.Command)) *cobra.Command {
	root := &cobra.Command{
		Use:   "goddard",
		Short: "A distributed message queue that speaks RocketMQ",
		Long: firstSteps + "\n" +
			"Goddard is a distributed message queue that speaks RocketMQ: clients, tools and configuration files of\n" +
			"RocketMQ 4.9 to 5.x work with it unchanged. 'goddard server' starts everything in one process.\n\n" +
			"A command with the flag --max also accepts it as --limit, and the other way round.\n\n" +
			"The exit code is 0 on success, 1 if a command failed, and 2 for invalid arguments.",
		Version:       buildinfo.Current().String(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.AddGroup(
		&cobra.Group{ID: groupServers, Title: "Servers:"},
		&cobra.Group{ID: groupMessages, Title: "Messages:"},
		&cobra.Group{ID: groupCluster, Title: "Cluster:"},
		&cobra.Group{ID: groupStore, Title: "Files of a store:"},
		&cobra.Group{ID: groupRocketMQ, Title: "RocketMQ's separate roles and admin tool:"},
	)
	add(root)
	command.CheckArgs(root)
	servercmd.AcceptIgnoredArgs(root)
	command.ParseValues(root)
	command.AcceptSynonyms(root)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return command.SuggestFlags(Commands(), cmd, err) })
	return root
}

// addAll adds all commands to the root command.
func addAll(root *cobra.Command) {
	broker := servercmd.NewBroker()
	broker.AddCommand(clustercmd.NewBrokerClean(), clustercmd.NewBrokerDrain(), clustercmd.NewBrokerPromote())
	broker.AddCommand(clustercmd.NewBrokerForget())
	addTo(root, groupServers,
		servercmd.NewServer(),
		servercmd.NewConsole(),
		servercmd.NewDoctor(),
		servercmd.NewHealth(),
	)
	addTo(root, groupMessages,
		messagecmd.NewProduce(),
		messagecmd.NewConsume(),
		messagecmd.NewMessage(),
		messagecmd.NewDLQ(),
		messagecmd.NewTransaction(),
		messagecmd.NewTimer(),
		newBench(),
	)
	addTo(root, groupCluster,
		clustercmd.NewStatus(),
		clustercmd.NewCluster(),
		topiccmd.NewTopic(),
		groupcmd.NewGroup(),
		groupcmd.NewOffset(),
		groupcmd.NewClient(),
		servercmd.NewConfig(),
		accesscmd.NewKey(),
		accesscmd.NewUser(),
		accesscmd.NewACL(),
		accesscmd.NewQuota(),
		accesscmd.NewNamespace(),
		clustercmd.NewListener(),
		accesscmd.NewAudit(),
		clustercmd.NewDebug(),
		backupcmd.NewBackup(),
		clustercmd.NewMigrate(),
		clustercmd.NewMirror(),
		contextcmd.NewContext(),
	)
	addTo(root, groupStore,
		storecmd.NewDump(),
		storecmd.NewVerify(),
	)
	addTo(root, groupRocketMQ,
		servercmd.NewNameServer(),
		broker,
		servercmd.NewController(),
		servercmd.NewProxy(),
		newMQAdmin(),
	)
	root.AddCommand(newVersion())
	addNamespaces(root)
}

// addNamespaces adds --namespace to the commands that name or list topics and groups. They also accept Kafka's spelling.
func addNamespaces(root *cobra.Command) {
	paths := []string{
		"produce", "consume", "message get", "message browse", "message trace", "message resend", "message consume",
		"message search", "dlq", "transaction", "timer", "topic", "group", "offset", "client",
		"acl grant", "acl revoke", "acl check", "quota", "namespace list", "status", "user list",
	}
	for _, path := range paths {
		cmd, _, _ := root.Find(strings.Fields(path))
		command.AcceptKafkaNames(cmd)
		command.AddNamespace(cmd)
	}
	for _, path := range []string{"namespace", "user confine"} {
		cmd, _, _ := root.Find(strings.Fields(path))
		command.AboutNamespaces(cmd)
	}
}

// addTo adds commands to the root command, and lists them in one section of the help.
func addTo(root *cobra.Command, group string, commands ...*cobra.Command) {
	for _, c := range commands {
		c.GroupID = group
		root.AddCommand(c)
	}
}

// WithEnv returns a context for Run. With this context, commands use the network of env instead of the real network,
// and servers also use the disk and the clock of env. Tests use it to run several servers in one process. Such servers
// do not handle the signals of the process and do not tune its garbage collector.
//
// The commands "bench produce", "bench consume", "doctor" and "user import" ignore env and use the real machine.
func WithEnv(ctx context.Context, env environ.Env) context.Context { return command.WithEnv(ctx, env) }
