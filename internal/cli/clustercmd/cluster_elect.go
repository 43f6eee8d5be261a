// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newClusterElect() *cobra.Command {
	var f command.ClusterFlags
	var confirm command.Confirmation
	var id int64
	var accepted []string
	var lossy, dryRun bool
	cmd := &cobra.Command{
		Use:   "elect [BROKER] [--id ID]",
		Short: "Make another broker of a replica group the master",
		Long: "Make another broker of a replica group the master. BROKER is the brokerName of the group. Without\n" +
			"--id, the command only shows the brokers of the group: their ids, whether they are in sync, and\n" +
			"where their logs end.\n\n" +
			"The new master must be one of the in-sync replicas, which have all acknowledged messages. If no\n" +
			"in-sync replica will come back, for example because its disk is lost, use --lossy. The command then\n" +
			"shows which messages will be missing. --lossy is refused while the group has a master.\n\n" + command.OptionalBroker,
		Example: "  goddard cluster elect\n  goddard cluster elect broker-a --id 2\n  goddard cluster elect broker-a --id 2 --lossy",
		RunE: func(cmd *cobra.Command, args []string) error {
			group, err := f.Broker(cmd.Context(), args)
			if err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			states, err := clusteradmin.SyncStates(cmd.Context(), a, []string{group})
			if err != nil {
				return f.Explain(err)
			}
			state, ok := states[group]
			if !ok {
				err := fmt.Errorf("the controllers know no broker group %q: see 'goddard cluster describe'", group)
				return f.ExplainBroker(cmd.Context(), group, err)
			}
			if !cmd.Flags().Changed("id") && !lossy && !dryRun {
				if f.Output.Value == "json" {
					return printReplicasJSON(cmd.OutOrStdout(), &state)
				}
				return printReplicas(cmd.OutOrStdout(), &state)
			}
			if lossy || dryRun {
				if err := printReplicas(cmd.ErrOrStderr(), &state); err != nil {
					return err
				}
			}
			chosen, err := clusteradmin.RespondingReplica(cmd.Context(), a, group, &state, id)
			if err != nil {
				return err
			}
			givesUp := slices.Contains(accepted, protocol.LackQueues)
			if state.MasterID != nil && *state.MasterID == id {
				if givesUp && chosen.Lacks != "" && !dryRun {
					if _, err := clusteradmin.ElectShortMaster(cmd.Context(), a, group, id); err != nil {
						return f.Explain(err)
					}
				}
				return command.ReportDone(cmd, f.Output.Value, "has this master already", group, []admin.Broker{{Name: group, Addr: chosen.BrokerAddr}}, "")
			}
			if err := clusteradmin.CheckElection(&state, chosen, lossy); err != nil {
				return err
			}
			accepted = append(accepted, protocol.LackSettings) // a rolling change of a setting elects the replica that has the new value
			// Without a master that answers, any broker that is in sync is better than none.
			if master := clusteradmin.RunningMaster(&state); master != nil && clusteradmin.Ping(cmd.Context(), a, master.BrokerAddr) == nil {
				if err := clusteradmin.AwaitTakeover(cmd.Context(), a, chosen.BrokerAddr, accepted); err != nil {
					return err
				}
			}
			if lossy {
				cmd.PrintErrf("\n%s\n", clusteradmin.ElectionLoss(&state, chosen))
			}
			if dryRun {
				return command.ReportDone(cmd, f.Output.Value, "would get a new master", group, []admin.Broker{{Name: group, Addr: chosen.BrokerAddr}}, "")
			}
			if lossy {
				question := fmt.Sprintf("Make broker %d the master?", id)
				if err := confirm.Confirm(cmd, change.Known{Asks: change.AskPerson}, question); err != nil {
					return err
				}
			}
			var elected *protocol.MasterInfo
			if lossy {
				elected, err = clusteradmin.ForceMaster(cmd.Context(), a, group, id)
			} else if givesUp {
				elected, err = clusteradmin.ElectShortMaster(cmd.Context(), a, group, id)
			} else {
				elected, err = clusteradmin.ElectMaster(cmd.Context(), a, "", group, id)
			}
			if err != nil {
				return f.Explain(err)
			}
			if err := clusteradmin.Ping(cmd.Context(), a, elected.MasterAddr); err != nil {
				return fmt.Errorf("broker %d at %s was elected, but does not respond now: %w. See 'goddard cluster elect %s' for the present master",
					id, elected.MasterAddr, err, group)
			}
			return command.ReportDone(cmd, f.Output.Value, "has a new master", group, []admin.Broker{{Name: group, Addr: elected.MasterAddr}}, "")
		},
	}
	f.Connection.AddTo(cmd)
	cmd.Flags().DurationVar(&f.Timeout, "timeout", 5*time.Second, "maximum time to wait for the response of a server")
	f.Output.AddTo(cmd, "text", "json")
	confirm.AddTo(cmd)
	addAcceptFlag(cmd, &accepted)
	command.DryRunFlag(cmd, &dryRun)
	cmd.Flags().Int64Var(&id, "id", 0, "id of the new master in its group")
	cmd.Flags().BoolVar(&lossy, "lossy", false, "accept that acknowledged messages are lost")
	return cmd
}

func printReplicas(w io.Writer, g *protocol.GroupSyncState) error {
	rows := render.Table{Head: []string{"ID", "ADDRESS", "STATE", "IN SYNC", "EPOCH", "END OF LOG"}}
	for _, r := range clusteradmin.ReplicasOf(g) {
		state, inSync, end := "runs", "no", strconv.FormatInt(r.LogEnd, 10)
		switch {
		case !r.Alive:
			state, end = "does not run", end+" or later" // as last reported
		case g.MasterID != nil && *g.MasterID == r.BrokerID:
			state = "runs, master"
		}
		if r.Suspect != "" {
			state += ", may have lost messages: " + string(r.Suspect)
		}
		if r.Lacks != "" {
			state += ", " + r.Lacks
		}
		if clusteradmin.InSync(g, r.BrokerID) {
			inSync = "yes"
		}
		rows.Add(strconv.FormatInt(r.BrokerID, 10), r.BrokerAddr, state, inSync, strconv.Itoa(int(r.Epoch)), end)
	}
	return rows.Print(w)
}

func printReplicasJSON(w io.Writer, g *protocol.GroupSyncState) error {
	for _, r := range clusteradmin.ReplicasOf(g) {
		line := struct {
			protocol.ReplicaState
			Master bool `json:"master"`
			InSync bool `json:"inSync"`
		}{r, g.MasterID != nil && *g.MasterID == r.BrokerID, clusteradmin.InSync(g, r.BrokerID)}
		if err := render.PrintJSON(w, line); err != nil {
			return err
		}
	}
	return nil
}
