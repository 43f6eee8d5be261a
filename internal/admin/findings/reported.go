// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// reportedFaults adds the faults that the brokers have found by themselves.
func (j *judgement) reportedFaults() {
	for _, d := range j.sharedDisks() {
		ofDisk := map[string]bool{} // has the kinds that the disk has a finding for
		for _, n := range d.brokers {
			for _, fault := range faultsOf(n) {
				switch fault.Scope {
				case protocol.AboutDisk:
					if !ofDisk[fault.Kind] {
						j.addFault(n, fault, OfBroker, d.brokers[0].Addr, d.owner())
					}
					ofDisk[fault.Kind] = true
				case protocol.AboutTopic:
					j.addFault(n, fault, OfTopic, fault.Topic, titleOf(n.Node))
				case protocol.AboutNamespace:
					j.addFault(n, fault, OfNamespace, fault.Namespace, titleOf(n.Node))
				case protocol.AboutBrokerGroup:
					j.addFault(n, fault, OfCluster, n.Name, titleOf(n.Node))
				default: // This includes the scopes of later releases.
					j.addFault(n, fault, OfBroker, n.Addr, titleOf(n.Node))
				}
			}
		}
	}
}

// addFault adds a fault that n has reported. reporter replaces protocol.TheReporter in the cause.
func (j *judgement) addFault(n *clusteradmin.NodeInfo, fault protocol.Fault, scope Scope, subject string, reporter *protocol.Phrase) {
	target := n.Name
	if n.ID != protocol.MasterID { // A command for a slave must not reach its master.
		target = n.Addr
	}
	command := strings.ReplaceAll(fault.Command, protocol.TheReporter, target)
	cause := fault.Cause.Replace(protocol.TheReporter, reporter).Replace(protocol.TheCommand, protocol.Verbatim(command))
	f := j.add(Kind(fault.Kind), fault.Severity, scope, subject, command, cause)
	f.grace = time.Duration(fault.GraceMs) * time.Millisecond
	f.count = fault.Count
}

// faultsOf returns the faults of a broker. One of 1.5.0 has only protocol.RefusedTopicsKey.
func faultsOf(n *clusteradmin.NodeInfo) (list []protocol.Fault) {
	if len(n.Faults) > 0 {
		return n.Faults
	}
	for topic := range strings.FieldsSeq(n.Table[protocol.RefusedTopicsKey]) {
		list = append(list, protocol.Fault{
			Kind:     protocol.RefusedTopic,
			Severity: Error,
			Scope:    protocol.AboutTopic,
			Topic:    topic,
			Command:  "topic describe " + admin.ShellWord(topic),
			Cause: protocol.Say("%s refuses sends to topic %s, because unread messages fill the disk: %s",
				n.Name, topic, protocol.HoldRemedy(topic)),
		})
	}
	return list
}

// titleOf is admin.Node.Title as a phrase.
func titleOf(n admin.Node) *protocol.Phrase {
	if n.ID == protocol.MasterID {
		return protocol.Verbatim(n.Name)
	}
	return protocol.Say("%s slave %s", n.Name, n.ID)
}
