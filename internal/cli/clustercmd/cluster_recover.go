// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/node"
)

// uncertainWarning is the format of the warning about a group whose sends do not wait for all in-sync replicas.
const uncertainWarning = "%s: a replica may lack the newest acknowledged messages although it is in sync, because of " +
	"allAckInSyncStateSet=false.\n"

// uncertainAdvice follows the warnings.
const uncertainAdvice = "If you have a choice, recover on the server of the last master, or on one near it. Afterwards, sends are not\n" +
	"confirmed until inSyncReplicas replicas are in sync, or you lower that setting.\n\n"

// restoreAdvice applies to each recovery, because the others may have continued without this server.
const restoreAdvice = "Messages that only other servers have are missing after the recovery, so keep their disks. If such a server\n" +
	"joins again, its brokers save these messages in the folder truncated of their stores. Send them again with\n" +
	"'goddard message restore FILE'.\n\n"

func newClusterRecover() *cobra.Command {
	var confirm command.Confirmation
	var data string
	cmd := &cobra.Command{
		Use:   "recover --data DIRECTORY",
		Short: "Continue with one controller if most of them are lost for good",
		Long: "Make the controller of a stopped server the only one of its cluster. This is for a cluster whose\n" +
			"controllers have no leader, because half of them or more are lost for good. If enough of them can be\n" +
			"started, do that instead: servers whose addresses have changed need only the new ones in --join.\n\n" +
			"1. Stop all servers of the cluster. One that continues could accept messages that are lost later.\n" +
			"2. Run this command on the server that was stopped last, or that has failed last.\n" +
			"3. Start this server. On all others, remove the subdirectory controller of the data directory, and start them with\n" +
			"   --join and the address of this server. They keep their messages.\n\n" +
			"Only the in-sync replicas that this controller knows of can become masters. If none of them is left,\n" +
			"see 'goddard cluster elect --lossy'.",
		Example: "  goddard cluster recover --data /var/lib/goddard",
		RunE: func(cmd *cobra.Command, _ []string) error {
			dir := filepath.Join(data, "controller")
			if !node.InCluster(dir) {
				return fmt.Errorf("%s: it contains no controller of a cluster", dir)
			}
			if err := command.BecomeOwner(data); err != nil {
				return err
			}
			env := command.EnvOf(cmd.Context())
			uncertain, err := node.UncertainGroups(env, dir)
			if err != nil {
				return err
			}
			for _, group := range uncertain {
				cmd.PrintErrf(uncertainWarning, group)
			}
			if len(uncertain) > 0 {
				cmd.PrintErr(uncertainAdvice)
			}
			cmd.PrintErr(restoreAdvice)
			const question = "Messages that only other servers have may be lost. Are all of them stopped, and most lost for good?"
			if err := confirm.Confirm(cmd, change.Known{Asks: change.AskAlways}, question); err != nil {
				return err
			}
			var others command.Connection
			if err := others.Use(command.NamedCluster{}); err != nil {
				return err
			}
			addr, brokers, err := node.RecoverCluster(cmd.Context(), env, dir, others.TLS)
			if err != nil {
				return err
			}
			rows := render.Table{Head: []string{"BROKER", "ID", "ADDRESS", "IN SYNC"}}
			for _, b := range brokers {
				inSync := "no"
				switch {
				case b.InSync && slices.Contains(uncertain, b.Group):
					inSync = "yes, but may lack messages"
				case b.InSync:
					inSync = "yes"
				}
				rows.Add(b.Group, strconv.FormatInt(b.ID, 10), b.Addr, inSync)
			}
			if err := rows.Print(cmd.OutOrStdout()); err != nil {
				return err
			}
			cmd.PrintErrf("\nStart this server. On the others, remove the directory controller, and start them with --join %s, or with the new address of this server if it gets one.\n", addr)
			return nil
		},
	}
	cmd.Flags().StringVar(&data, "data", command.DefaultData, "data `directory` of the server")
	confirm.AddForLoss(cmd)
	return cmd
}
