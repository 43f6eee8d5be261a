// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import "github.com/spf13/cobra"

func NewBroker() *cobra.Command {
	return newRunCommand(&cobra.Command{
		Use:   "broker",
		Short: "Start a broker",
		Long: `Start a broker. It registers with the name servers of -n.

If a setting has several sources, the last one in this list is used: defaults, NAMESRV_ADDR, file
(-c), changes by requests at run time, environment (brokerName is GODDARD_BROKER_NAME, --data is
GODDARD_DATA), --set, other flags.

By default, the ports listen on 127.0.0.1, because only --auth protects them. --listen 0.0.0.0 makes
them reachable from the network, and --advertise specifies the address that clients connect to. With
a file (-c), they listen on all addresses, as in RocketMQ. A broker that listens on the network needs
--auth, or --auth=off to serve everybody.

Messages are acknowledged when they are on the disk of this node (flushDiskType=SYNC_FLUSH;
RocketMQ's default is ASYNC_FLUSH).`,
		Example: `  goddard broker -n 203.0.113.5:9876 --data /var/lib/goddard --listen 0.0.0.0 --advertise 203.0.113.7 --auth
  goddard broker -n "ns1:9876;ns2:9876" -c broker-a.properties --auth=off`,
	}, roles{broker: true})
}
