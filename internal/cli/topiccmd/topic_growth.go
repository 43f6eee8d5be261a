// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// growthState is the JSON form of the latest growth of an ordered topic.
type growthState struct {
	From  int32                `json:"from"`
	Phase protocol.GrowthPhase `json:"phase"`
	// SettleSeconds is the whole length of the phase settling, and is set only in that phase.
	SettleSeconds float64 `json:"settleSeconds,omitempty"`
	ParentEnds    []int64 `json:"parentEnds,omitempty"`
}

// growthOf returns the latest growth of a topic, or nil.
func growthOf(cfg *protocol.TopicConfig) *growthState {
	g := protocol.GrowthOf(cfg.Attributes)
	if g == nil {
		return nil
	}
	last := g.Last()
	return &growthState{From: last.From, Phase: last.Phase, SettleSeconds: last.Settle.Seconds(), ParentEnds: last.Ends}
}

// growthLines returns a line for each broker at which a topic has grown, or has queues that take no messages.
func growthLines(topic string, brokers []topicAtBroker) (lines string) {
	for _, b := range brokers {
		switch g := b.Growth; {
		case b.ReadQueues > b.WriteQueues:
			lines += fmt.Sprintf("Unfinished: %s has %d queues, but only %d take messages.\n"+
				"  To finish a growth:    goddard topic expand %[4]s --broker %[1]s --queues %[2]d\n"+
				"  To finish a shrinking: goddard topic shrink %[4]s --broker %[1]s --queues %[3]d\n",
				b.Broker, b.ReadQueues, b.WriteQueues, admin.ShellWord(topic))
		case g == nil:
		case g.Phase == protocol.GrowthDone:
			lines += fmt.Sprintf("Growth: has grown from %d to %d queues. "+
				"Orderly groups read a new queue after the earlier messages of its parent.\n", g.From, b.WriteQueues)
		default:
			lines += fmt.Sprintf("Growth: is growing from %d to %d queues. "+
				"The old queues take all messages until producers have had %g s to learn the route.\n", g.From, b.WriteQueues, g.SettleSeconds)
		}
	}
	return lines
}

// awaitGrowth blocks while a topic is growing to fewer queues than a number.
func awaitGrowth(cmd *cobra.Command, a *admin.Conn, t admin.Target, topic string, queues int32) error {
	return command.WaitWhile(cmd, "waiting, because ", func() error {
		configs, _ := topicadmin.TopicConfigs(cmd.Context(), a, t, topic) // The plan reports what is wrong.
		for _, cfg := range configs {
			if protocol.GrowthOf(cfg.Attributes).Unfinished() && protocol.Multiplies(cfg.WriteQueueNums, queues) {
				return command.WaitFor(errors.New("the topic is still growing"))
			}
		}
		return nil
	})
}
