// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// RuntimeInfo is the response to GET_BROKER_RUNTIME_INFO. RocketMQ has only the table.
type RuntimeInfo struct {
	Table map[string]string `json:"table"`
	// Faults is set only if RuntimeInfoHeader.Extended asks for it.
	Faults []Fault `json:"goddardFaults,omitempty"`
}

// Fault is something wrong that a broker has found by itself. Tools show it as a finding, and need not know its kind.
type Fault struct {
	Kind      string     `json:"kind"`
	Severity  Severity   `json:"severity"`
	Scope     FaultScope `json:"scope"`
	Topic     string     `json:"topic,omitempty"`     // is set in the scope AboutTopic
	Namespace string     `json:"namespace,omitempty"` // is set in the scope AboutNamespace
	// Cause describes the fault for people. TheReporter and TheCommand may be among its arguments.
	Cause *Phrase `json:"cause"`
	// Command has the arguments of the goddard command that shows more, or that ends the fault. It may contain TheReporter.
	Command string `json:"command"`
	// GraceMs is for how long a planned change can cause the fault. Until then, it is only a notice.
	GraceMs int64 `json:"graceMs,omitempty"`
	// Count, if set, is the number in Cause. The history of findings keeps the cause with the highest one.
	Count int64 `json:"count,omitempty"`
}

// A tool replaces these placeholders in a Fault, because a broker does not know under which address and on which server the
// tool sees it.
const (
	// TheReporter is the broker's title in a cause, and the value for --broker in a command. In the scope AboutDisk, a cause
	// gets the owner of the disk instead, such as "server mq1".
	TheReporter = "<reporter>"
	// TheCommand is Fault.Command.
	TheCommand = "<command>"
)

// Severity is the urgency of a fault or a finding.
type Severity string

// These are the severities.
const (
	SeverityError   Severity = "error"   // Messages are refused, lost or at risk, or nothing is known.
	SeverityWarning Severity = "warning" // A person must act.
	SeverityNotice  Severity = "notice"  // Nobody must act now.
)

// FaultScope is what a Fault is about.
type FaultScope string

// These are the scopes.
const (
	AboutBroker      FaultScope = "broker"
	AboutBrokerGroup FaultScope = "brokerGroup" // The finding lasts through a change of the master.
	AboutDisk        FaultScope = "disk"        // The brokers of a server share one finding.
	AboutTopic       FaultScope = "topic"
	AboutNamespace   FaultScope = "namespace"
)
