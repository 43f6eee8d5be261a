// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Impairments returns the impaired servers, without those that are down. s may be nil.
func (s *ClusterState) Impairments() []protocol.Impairment {
	if s == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Impaired), func(i protocol.Impairment) bool {
		return s.IsDown(i.Server) && slices.ContainsFunc(s.Servers, func(server protocol.ServerState) bool { return server.Addr == i.Server })
	})
}

// DescribeImpairment returns sentences with the server, the cause, the measured value and the remedy.
func DescribeImpairment(i *protocol.Impairment) *protocol.Phrase {
	if i.Probation {
		return protocol.Say("The server %s was impaired, and is on probation. The last finding:", i.Server).And(describeCause(i))
	}
	return protocol.Say("The server %s is impaired.", i.Server).And(describeCause(i))
}

func describeCause(i *protocol.Impairment) *protocol.Phrase {
	took := (time.Duration(i.Value) * time.Millisecond).String()
	if len(i.Peers) > 0 {
		return protocol.Say("Replication between it and %s stalls again and again, for about %s. Check the network between them, and its disk.",
			strings.Join(i.Peers, ", "), took)
	}
	switch health.Cause(i.Cause) {
	case health.HungDisk:
		return protocol.Say("Its disk has not responded for %s. Check the disk and the kernel log.", took)
	case health.NoDescriptors:
		return protocol.Say("It has no file descriptors left. Raise its limit of open files.")
	case health.FailedWrites:
		return protocol.Say("It cannot write its files. Its log has the error.")
	case health.FailedReads:
		return protocol.Say("Failed reads of its files per second: %d. Check the disk and the kernel log.", i.Value)
	case health.LowCPU:
		return protocol.Say("It lacks CPU, and waits %s for a processor. Raise its CPU limit, or reduce its load.", took)
	case health.SlowDisk:
		return protocol.Say("A sync of its disk takes %s. Check the disk, its throttling, and what else uses it.", took)
	case health.SlowNetwork:
		return protocol.Say("A round trip to the other servers takes %s. Check its network and its processor load.", took)
	case health.SlowFollower:
		return protocol.Say("It needs %s to copy a message. Check its network and its processor load.", took)
	case health.SlowMaster:
		return protocol.Say("Its messages need %s to reach another server. Check its outgoing link and its replication ports.", took)
	case health.WrongClock:
		return protocol.Say("Its clock differs from the others by %s. Check its time synchronization.", took)
	case health.FullDisk:
		return protocol.Say("Its disk is %s full. Free some space.", fmt.Sprint(i.Value, " %"))
	}
	return protocol.Verbatim(fmt.Sprintf("%s: %d.", i.Cause, i.Value)) // of a later release
}
