// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newClusterElect() *cobra.Command {
	var f clusterFlags
	var confirm confirmation
	var id int64
	var lossy, dryRun bool
	cmd := &cobra.Command{
		Use:   "elect BROKER [--id ID]",
		Short: "Make another broker of a replica group the master",
		Long: "Make another broker of a replica group the master. BROKER is the brokerName of the group. Without --id, the command only shows\n" +
			"the brokers of the group: their ids, whether they are in sync, and where their logs end.\n\n" +
			"The new master must be in sync: it has all acknowledged messages. If no such broker will come back, for example because its disk\n" +
			"is lost, use --lossy. It shows what will be missing. It is refused while the group has a master.",
		Example: "  goddard cluster elect broker-a\n  goddard cluster elect broker-a --id 2\n  goddard cluster elect broker-a --id 2 --lossy",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.open()
			if err != nil {
				return err
			}
			defer done()
			group := args[0]
			states, err := clusteradmin.SyncStates(cmd.Context(), a, []string{group})
			if err != nil {
				return f.explain(err)
			}
			state, ok := states[group]
			if !ok {
				return fmt.Errorf("the controllers know no broker group %q: see 'goddard cluster describe'", group)
			}
			if !cmd.Flags().Changed("id") && !lossy && !dryRun {
				if f.output.value == "json" {
					return printReplicasJSON(cmd.OutOrStdout(), &state)
				}
				return printReplicas(cmd.OutOrStdout(), &state)
			}
			if lossy || dryRun {
				if err := printReplicas(cmd.ErrOrStderr(), &state); err != nil {
					return err
				}
			}
			chosen, err := respondingReplica(cmd.Context(), a, group, &state, id)
			if err != nil {
				return err
			}
			if state.MasterID != nil && *state.MasterID == id {
				return reportDone(cmd, f.output.value, "has this master already", group, []admin.Broker{{Name: group, Addr: chosen.BrokerAddr}}, "")
			}
			if err := checkElection(&state, chosen, lossy); err != nil {
				return err
			}
			if lossy {
				cmd.PrintErrf("\n%s\n", lossOf(&state, chosen))
			}
			if dryRun {
				return reportDone(cmd, f.output.value, "would get a new master", group, []admin.Broker{{Name: group, Addr: chosen.BrokerAddr}}, "")
			}
			if lossy && confirm.needed(cmd) {
				if err := confirm.ask(cmd, fmt.Sprintf("Make broker %d the master?", id)); err != nil {
					return err
				}
			}
			var elected *protocol.MasterInfo
			if lossy {
				elected, err = clusteradmin.ForceMaster(cmd.Context(), a, group, id)
			} else {
				elected, err = clusteradmin.ElectMaster(cmd.Context(), a, "", group, id)
			}
			if err != nil {
				return f.explain(err)
			}
			if err := clusteradmin.Ping(cmd.Context(), a, elected.MasterAddr); err != nil {
				return fmt.Errorf("broker %d at %s was elected, but does not respond now: %w. See 'goddard cluster elect %s' for the present master",
					id, elected.MasterAddr, err, group)
			}
			return reportDone(cmd, f.output.value, "has a new master", group, []admin.Broker{{Name: group, Addr: elected.MasterAddr}}, "")
		},
	}
	f.connection.addTo(cmd)
	cmd.Flags().DurationVar(&f.timeout, "timeout", 5*time.Second, "maximum time to wait for the response of a server")
	f.output.addTo(cmd, "text", "json")
	confirm.addTo(cmd)
	dryRunFlag(cmd, &dryRun)
	cmd.Flags().Int64Var(&id, "id", 0, "id of the new master in its group")
	cmd.Flags().BoolVar(&lossy, "lossy", false, "accept that acknowledged messages are lost")
	return cmd
}

// respondingReplica returns the broker of a group that has an id. It is an error if there is none, or if it does not respond.
func respondingReplica(ctx context.Context, a *admin.Conn, group string, g *protocol.GroupSyncState, id int64) (*protocol.ReplicaState, error) {
	if id == 0 {
		return nil, fmt.Errorf("choose the new master with --id: see 'goddard cluster elect %s'. The ids begin with 1", group)
	}
	chosen := replicaOf(g, id)
	if chosen == nil {
		return nil, fmt.Errorf("group %s has no broker with the id %d: see 'goddard cluster elect %s'", group, id, group)
	}
	if !chosen.Alive {
		return nil, fmt.Errorf("broker %d at %s does not run, or cannot be master. Start it and read its log, or choose another one", id, chosen.BrokerAddr)
	}
	if err := clusteradmin.Ping(ctx, a, chosen.BrokerAddr); err != nil { // the controllers notice a frozen broker only after a timeout
		return nil, fmt.Errorf("broker %d at %s does not respond: %w. Restart it, or choose another one", id, chosen.BrokerAddr, err)
	}
	return chosen, nil
}

// checkElection returns why the controllers would not elect a broker that runs and is not the master. They check this again.
func checkElection(g *protocol.GroupSyncState, chosen *protocol.ReplicaState, lossy bool) error {
	master := runningMaster(g)
	switch {
	case lossy && master != nil:
		return fmt.Errorf("broker %d (%s) is the master of group %s, and runs: --lossy is for a group without one", master.BrokerID, master.BrokerAddr, chosen.BrokerName)
	case lossy, g.MasterEpoch == 0, isInSync(g, chosen.BrokerID) && chosen.Suspect == "":
		return nil
	case master != nil:
		return fmt.Errorf("broker %d may lack acknowledged messages: wait until it is in sync", chosen.BrokerID)
	}
	return fmt.Errorf("broker %d may lack acknowledged messages: start a broker that is in sync. If none will come back, use --lossy", chosen.BrokerID)
}

// runningMaster returns the master of a group, or nil if it has none that runs.
func runningMaster(g *protocol.GroupSyncState) *protocol.ReplicaState {
	if g.MasterID != nil {
		if r := replicaOf(g, *g.MasterID); r != nil && r.Alive {
			return r
		}
	}
	return nil
}

// replicasOf returns all brokers of a group by id.
func replicasOf(g *protocol.GroupSyncState) []protocol.ReplicaState {
	return slices.SortedFunc(slices.Values(slices.Concat(g.InSync, g.NotInSync)), func(a, b protocol.ReplicaState) int { return cmp.Compare(a.BrokerID, b.BrokerID) })
}

func replicaOf(g *protocol.GroupSyncState, id int64) *protocol.ReplicaState {
	all := replicasOf(g)
	if i := slices.IndexFunc(all, func(r protocol.ReplicaState) bool { return r.BrokerID == id }); i >= 0 {
		return &all[i]
	}
	return nil
}

func printReplicas(w io.Writer, g *protocol.GroupSyncState) error {
	rows := table{head: []string{"ID", "ADDRESS", "STATE", "IN SYNC", "EPOCH", "END OF LOG"}}
	for _, r := range replicasOf(g) {
		state, inSync, end := "runs", "no", strconv.FormatInt(r.LogEnd, 10)
		switch {
		case !r.Alive:
			state, end = "does not run", end+" or later" // as last reported
		case g.MasterID != nil && *g.MasterID == r.BrokerID:
			state = "runs, master"
		}
		if r.Suspect != "" {
			state += ", may have lost messages: " + r.Suspect
		}
		if isInSync(g, r.BrokerID) {
			inSync = "yes"
		}
		rows.add(strconv.FormatInt(r.BrokerID, 10), r.BrokerAddr, state, inSync, strconv.Itoa(int(r.Epoch)), end)
	}
	return rows.print(w)
}

func printReplicasJSON(w io.Writer, g *protocol.GroupSyncState) error {
	for _, r := range replicasOf(g) {
		line := struct {
			protocol.ReplicaState
			Master bool `json:"master"`
			InSync bool `json:"inSync"`
		}{r, g.MasterID != nil && *g.MasterID == r.BrokerID, isInSync(g, r.BrokerID)}
		if err := printJSON(w, line); err != nil {
			return err
		}
	}
	return nil
}

func isInSync(g *protocol.GroupSyncState, id int64) bool {
	return slices.ContainsFunc(g.InSync, func(r protocol.ReplicaState) bool { return r.BrokerID == id })
}

// lossOf describes what a group loses if a broker becomes the master by force. The ends of the logs of brokers that do not run are
// the last reported ones.
func lossOf(g *protocol.GroupSyncState, chosen *protocol.ReplicaState) string {
	end := int64(0)
	for _, r := range g.InSync {
		end = max(end, r.LogEnd)
	}
	text := fmt.Sprintf("Acknowledged messages may be missing at broker %d. How many is not known.", chosen.BrokerID)
	if end > chosen.LogEnd {
		text = fmt.Sprintf("Acknowledged messages will be missing: the log of broker %d ends at %d, that of the group at %d or later (at least %s more).",
			chosen.BrokerID, chosen.LogEnd, end, textvalue.FormatBytes(end-chosen.LogEnd))
	}
	return text + "\nThe other brokers remove what the new master does not have, also when they start later: copy their data directories first if you need it." +
		"\nStop an old master that still runs without a connection to the controllers: it may accept messages, which are lost, too."
}
