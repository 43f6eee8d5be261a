// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import "github.com/spf13/cobra"

func NewController() *cobra.Command {
	return newRunCommand(&cobra.Command{
		Use:   "controller",
		Short: "Start a controller, which elects the masters of broker groups",
		Long: `Start a controller without a name server and a broker. It joins the cluster of the servers in
--join, or of the controllers in a file of RocketMQ's controller (-c).

Every 'goddard server --join' has a controller already. One more is useful if only two machines
store messages: then the controllers have a majority when one of the three machines fails.`,
		Example: `  goddard controller --join 203.0.113.5,203.0.113.6 --data /var/lib/goddard --listen 0.0.0.0 --auth=off
  goddard controller -c controller-n0.conf --auth=off`,
	}, roles{controller: true})
}
