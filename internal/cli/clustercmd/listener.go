// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/node"
)

func NewListener() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "listener",
		Short: "Show listeners, and change the address that they give to clients",
		Long: "A listener is one port for everything that clients need, behind a port mapping or a load balancer.\n" +
			"'goddard server --listener' creates a listener.",
		Example: "  goddard listener list\n  goddard listener set outside localhost:32768 -n localhost:32768",
	}
	cmd.AddCommand(newListenerList(), newListenerSet(), newListenerReset())
	return cmd
}

// listenerFlags are the flags that the listener commands share.
type listenerFlags struct{ command.ClusterFlags }

func (f *listenerFlags) addTo(cmd *cobra.Command) {
	f.Connection.AddTo(cmd)
	cmd.Flags().DurationVar(&f.Timeout, "timeout", 5*time.Second, "maximum time to wait for the response of a server")
	f.Output.AddTo(cmd, "text", "json")
}

// run prints the listeners that ask returns, also if some servers have failed.
func (f *listenerFlags) run(cmd *cobra.Command, ask func(*admin.Conn) ([]clusteradmin.Listener, error)) error {
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()
	listeners, err := ask(a)
	if err = f.Explain(err); err != nil && len(listeners) == 0 {
		return err
	}
	if f.Output.Value == "json" {
		return errors.Join(err, render.PrintJSON(cmd.OutOrStdout(), append([]clusteradmin.Listener{}, listeners...)))
	}
	if len(listeners) == 0 {
		render.ReportNone(cmd, f.Output.Value, "listeners")
		return nil
	}
	t := render.Table{Head: []string{"SERVER", "NAME", "BIND", "ADVERTISED", "CONNECTIONS", "GROUP PORTS"}}
	for _, l := range listeners {
		var groups []string
		for _, name := range admin.SortedKeys(l.Groups) {
			groups = append(groups, name+"="+l.Groups[name])
		}
		t.Add(l.Server, l.Name, l.Bind, cmp.Or(l.Advertised, "-"), strconv.Itoa(int(l.Connections)), cmp.Or(strings.Join(groups, ","), "-"))
	}
	return errors.Join(err, t.Print(cmd.OutOrStdout()))
}

func newListenerList() *cobra.Command {
	var f listenerFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the listeners of all servers",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.run(cmd, func(a *admin.Conn) ([]clusteradmin.Listener, error) { return clusteradmin.Listeners(cmd.Context(), a) })
		},
	}
	f.addTo(cmd)
	return cmd
}

// serverFlagHelp describes the flag --server of the commands that change a listener.
const serverFlagHelp = "change only the server with this `HOST:PORT` in 'goddard listener list'"

func newListenerSet() *cobra.Command {
	var f listenerFlags
	var server string
	cmd := &cobra.Command{
		Use:   "set NAME HOST:PORT",
		Short: "Change the advertised address of a listener",
		Long: "Change the address in the routes of a listener, at all servers that have the listener. The command\n" +
			"also works through the listener itself while its address is wrong.\n\n" +
			"Each server saves the address in its data directory, and keeps it after a restart. A server\n" +
			"discards the saved address if it starts with another advertised address in its configuration.",
		Example: "  goddard listener set outside localhost:32768 -n localhost:32768",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := new(node.ListenerConfig).CheckAdvertised(args[1]); err != nil {
				return command.AsUsage(err)
			}
			return f.run(cmd, func(a *admin.Conn) ([]clusteradmin.Listener, error) {
				changed, err := clusteradmin.SetListener(cmd.Context(), a, server, args[0], args[1])
				warnOfUnsaved(cmd, changed)
				return changed, err
			})
		},
	}
	f.addTo(cmd)
	cmd.Flags().StringVar(&server, "server", "", serverFlagHelp)
	return cmd
}

func newListenerReset() *cobra.Command {
	var f listenerFlags
	var server string
	cmd := &cobra.Command{
		Use:   "reset NAME",
		Short: "Restore the configured address of a listener",
		Long: "Discard the address from 'goddard listener set', at all servers that have the listener. Each\n" +
			"server then advertises the address from its own configuration again.",
		Example: "  goddard listener reset outside",
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.run(cmd, func(a *admin.Conn) ([]clusteradmin.Listener, error) {
				changed, err := clusteradmin.ResetListener(cmd.Context(), a, server, args[0])
				warnOfUnsaved(cmd, changed)
				return changed, err
			})
		},
	}
	f.addTo(cmd)
	cmd.Flags().StringVar(&server, "server", "", serverFlagHelp)
	return cmd
}

// warnOfUnsaved prints a warning for each server that will lose the change of its listener at a restart.
func warnOfUnsaved(cmd *cobra.Command, changed []clusteradmin.Listener) {
	for _, l := range changed {
		if !l.Durable {
			_, _ = render.Fprintf(cmd.ErrOrStderr(), "warning: a restart of %s undoes this change: the server has no data "+
				"directory, or cannot write to it\n", l.Server)
		}
	}
}
