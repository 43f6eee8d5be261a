// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// serverRemoval is a run of cluster remove.
type serverRemoval struct {
	command.ClusterFlags
	confirm command.Confirmation
	rate    copyRate
	dryRun  bool
}

func newClusterRemove() *cobra.Command {
	var r serverRemoval
	cmd := &cobra.Command{
		Use:   "remove HOST[:PORT]",
		Short: "Remove a server from the cluster",
		Long: "Remove a server: its controller, its name server and its brokers. HOST is as in\n" +
			"'goddard cluster describe'. The others no longer try to connect to it. If the command fails or is\n" +
			"interrupted, repeat it.\n\n" +
			"In a cluster with --replicas, the replicas of the server are first moved to other servers. Keep the\n" +
			"server running during the move if you can. It stops by itself when it is removed. In other clusters,\n" +
			"stop the server first. There the command is refused if the server has the only in-sync replica of a\n" +
			"broker group.\n\n" +
			"The server cannot return with its old data. To let it join again later, start it with an empty data\n" +
			"directory.",
		Example: "  goddard cluster describe\n  goddard cluster remove 203.0.113.7",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := r.Open()
			if err != nil {
				return err
			}
			defer done()
			server, err := findServer(cmd.Context(), a, args[0])
			if err != nil {
				return r.Explain(err)
			}
			switch p, err := clusteradmin.Placement(cmd.Context(), a); {
			case err == nil && (p.Replicas == 0 || p.Server(server) == nil):
				return r.removeStopped(cmd, a, server)
			case err != nil:
				return r.Explain(err)
			}
			if err := r.removePlaced(cmd, a, server); err != nil {
				return r.Explain(err)
			}
			return nil
		},
	}
	r.AddForControllers(cmd)
	r.rate.addTo(cmd)
	r.confirm.AddTo(cmd)
	command.DryRunFlag(cmd, &r.dryRun)
	return cmd
}

// removeStopped removes a server whose brokers are not moved.
func (r *serverRemoval) removeStopped(cmd *cobra.Command, a *admin.Conn, server string) error {
	brokers, err := clusteradmin.RemovableBrokers(cmd.Context(), a, server, r.Timeout)
	if err != nil {
		return err
	}
	with := ""
	if len(brokers) > 0 {
		with = " with the brokers " + strings.Join(brokers, ", ")
	}
	outcome := "removed"
	if r.dryRun {
		outcome = "would be removed"
	} else {
		question := fmt.Sprintf("Remove server %s%s from the cluster?", server, with)
		if err := r.confirm.Confirm(cmd, change.Known{Asks: change.AskPerson}, question); err != nil {
			return err
		}
		if err := clusteradmin.RemoveServer(cmd.Context(), a, server); err != nil {
			return r.Explain(err)
		}
	}
	if r.Output.Value == "json" {
		return render.PrintJSON(cmd.OutOrStdout(), map[string]any{"server": server, "done": outcome, "brokers": brokers})
	}
	_, err = render.Fprintf(cmd.OutOrStdout(), "%s %s%s\n", server, outcome, with)
	return err
}

// findServer returns the address of the server with a host or an address.
func findServer(ctx context.Context, a *admin.Conn, name string) (string, error) {
	controllers, err := clusteradmin.ReadControllers(ctx, a)
	if err != nil {
		return "", err
	}
	var found []string
	for _, addr := range controllers.Addrs {
		host, _, _ := net.SplitHostPort(addr)
		if addr == name || host == strings.Trim(name, "[]") {
			found = append(found, addr)
		}
	}
	switch len(found) {
	case 0:
		return "", fmt.Errorf("the cluster has no server %s, only %s", name, strings.Join(controllers.Addrs, ", "))
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("%s has several servers: choose one of %s", name, strings.Join(found, ", "))
}
