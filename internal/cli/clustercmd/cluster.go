// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import "github.com/spf13/cobra"

func NewCluster() *cobra.Command {
	cmd := &cobra.Command{Use: "cluster", Short: "Show and change the servers of a cluster; export and apply definitions"}
	cmd.AddCommand(newClusterDescribe(), newClusterEvents(), newClusterElect(), newClusterPlacement(), newClusterRebalance(), newClusterRemove(), newClusterRemoveGroup(), newClusterRecover())
	cmd.AddCommand(newClusterExport(), newClusterApply(), newClusterUpgrade(), newClusterScrub(), newClusterMayStop())
	cmd.AddCommand(newClusterDeclare(), newClusterCA())
	return cmd
}
