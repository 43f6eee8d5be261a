// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import "github.com/spf13/cobra"

func NewServer() *cobra.Command {
	cmd := newRunCommand(&cobra.Command{
		Use:   "server",
		Short: "Start a name server, a broker, the gRPC endpoint and the web console in one process",
		Long: `Start a name server, a broker, the gRPC endpoint and the web console in one process, with a common
data directory. The first start prints the password of the console. On a laptop and in tests, add
--dev.

You can specify all settings of RocketMQ's broker and name server in a file (-c), as environment
variables (flushDiskType is GODDARD_FLUSH_DISK_TYPE) or with --set. Environment variables also exist
for flags (--data is GODDARD_DATA). If a setting has several sources, the last one in this list is
used: defaults, file, changes by requests at run time, environment, --set, other flags. listenPort
and bindAddress apply to the broker. NAMESRV_ADDR is ignored: it is for client commands.

By default, all ports listen on 127.0.0.1, because without --auth everyone who can connect can
delete everything. --listen 0.0.0.0 makes them reachable from the network, and --advertise specifies
the address that clients connect to. With a file (-c), the ports listen on all addresses, as in
RocketMQ. --listen overrides the file, and flags for one port, such as --broker-listen, override
--listen. A server that listens on the network needs --auth, or --auth=off to serve everybody.

Messages are acknowledged when they are on the disk of this node (flushDiskType=SYNC_FLUSH;
RocketMQ's default is ASYNC_FLUSH).`,
		Example: `  goddard server
  goddard server --dev --apply cluster.yaml
  goddard server --data /var/lib/goddard --listen 0.0.0.0 --advertise 203.0.113.7 --auth
  goddard server -c broker.conf --set flushDiskType=ASYNC_FLUSH --auth=off`,
	}, roles{nameServer: true, broker: true, console: true, proxy: true})
	cmd.SetUsageFunc(printServerUsage)
	return cmd
}
