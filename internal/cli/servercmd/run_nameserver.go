// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import "github.com/spf13/cobra"

func NewNameServer() *cobra.Command {
	return newRunCommand(&cobra.Command{
		Use:   "nameserver",
		Short: "Start a name server",
		Long: `Start a name server. Name servers are independent of each other; brokers register with all of them.

If a setting has several sources, the last one in this list is used: defaults, file (-c), changes by
requests at run time, environment (listenPort is GODDARD_LISTEN_PORT, --data is GODDARD_DATA),
--set, other flags.

By default, the name server listens on 127.0.0.1, because only --auth protects it. --listen 0.0.0.0
makes it reachable from the network. With a file (-c), it listens on all addresses, as in RocketMQ.

With enableControllerInNamesrv=true in the file, it also starts the controller that
controllerDLegerSelfId names.`,
		Example: `  goddard nameserver --data /var/lib/goddard --listen 0.0.0.0 --auth
  goddard nameserver --nameserver-listen 0.0.0.0:9877 --http-listen "" --auth=off`,
	}, roles{nameServer: true})
}
