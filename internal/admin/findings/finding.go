// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"cmp"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Kind is the type of a finding. The values appear in JSON and in a metric, and never change. Each value of
// protocol.FaultKinds is a Kind, too, and so is the kind of each protocol.Fault.
type Kind string

// These are the kinds besides the faults of consumer groups.
const (
	NotChecked     Kind = "not_checked"
	NoMajority     Kind = "no_majority"
	NoLeader       Kind = "no_leader"
	NoMaster       Kind = "no_master"
	ServerDown     Kind = "server_down"
	ServerImpaired Kind = "server_impaired"
	NameClash      Kind = "name_clash"
	Unregistered   Kind = "broker_unregistered"
	ReplicaBehind  Kind = "replica_behind"
	NotCopying     Kind = "replica_not_copying"
	LinkBroken     Kind = "link_broken"
	MessagesLost   Kind = "messages_lost"
	SendsRefused   Kind = "sends_refused"
	SendsClosed    Kind = "sends_closed"
	SendsFailed    Kind = "sends_failed"
	TopicRefused   Kind = protocol.RefusedTopic
	DiskFull       Kind = "disk_full"
	DiskTooSmall   Kind = "disk_too_small"
	TierLate       Kind = "tier_late"
	BackupFailed   Kind = "backup_failed"
	BackupLate     Kind = "backup_late"
	Unconfirmed    Kind = "owner_unconfirmed"
	MirrorStopped  Kind = "mirror_stopped"
	MirrorConflict Kind = "mirror_conflict"
	MirrorBehind   Kind = "mirror_behind"
	Certificate    Kind = "certificate_expires"
	BadCertificate Kind = "wrong_certificate"
	Unprotected    Kind = "unprotected"
	OpenToNetwork  Kind = "open_to_network"
	PlainLogins    Kind = "plain_logins"
	UpgradeOpen    Kind = "upgrade_unfinished"
	NoMembers      Kind = protocol.UnattendedBacklog
	NoProgress     Kind = protocol.UnattendedInFlight
	DeadLetters    Kind = protocol.UnattendedLetters
	GroupStopped   Kind = "group_stopped"
)

// Kinds returns all kinds, except for those that only a protocol.Fault has.
func Kinds() []Kind {
	kinds := []Kind{
		SendsClosed, BackupFailed,
		NotChecked, NoMajority, NoLeader, NoMaster, ServerDown, ServerImpaired, NameClash, ReplicaBehind,
		SendsRefused, SendsFailed, TopicRefused, DiskFull, DiskTooSmall, TierLate, BackupLate, MirrorStopped, MirrorConflict,
		MirrorBehind, Certificate, Unprotected, UpgradeOpen, NoMembers, NoProgress, DeadLetters, GroupStopped,
		OpenToNetwork, Unregistered, MessagesLost, Unconfirmed, BadCertificate, PlainLogins, NotCopying, LinkBroken,
	}
	for _, fault := range protocol.FaultKinds {
		kinds = append(kinds, Kind(fault))
	}
	return kinds
}

// Severity is the urgency of a finding.
type Severity = protocol.Severity

// These are the severities.
const (
	Error   = protocol.SeverityError
	Warning = protocol.SeverityWarning
	Notice  = protocol.SeverityNotice
)

// Severities lists the severities, the worst first.
var Severities = []Severity{Error, Warning, Notice}

func rank(s Severity) int { return slices.Index(Severities, s) }

// Scope is the type of a finding's subject.
type Scope string

// These are the scopes.
const (
	OfCluster   Scope = "cluster"
	OfServer    Scope = "server" // one server, or those of a cluster together
	OfBroker    Scope = "broker"
	OfTopic     Scope = "topic"
	OfGroup     Scope = "group"
	OfNamespace Scope = "namespace"
)

// Finding is one thing that is wrong.
type Finding struct {
	Kind      Kind      `json:"kind" doc:"what is wrong, such as no_members; the on-call page of the manual lists all kinds"`
	Severity  Severity  `json:"severity" enum:"error|warning|notice" doc:"urgency of the finding; a notice needs no person now"`
	Scope     Scope     `json:"scope" enum:"cluster|server|broker|topic|group|namespace" doc:"type of the subject"`
	Subject   string    `json:"subject" doc:"name or address of what is affected"`
	Namespace string    `json:"namespace,omitempty" doc:"namespace of the subject; absent if it has none"`
	Since     time.Time `json:"since,omitzero" doc:"time at which the finding began; absent if that is not known"`
	Cause     string    `json:"cause" doc:"description of the finding for people"`
	Command   string    `json:"command" doc:"command that shows more, or that ends the finding"`

	// phrase is the origin of Cause. It is nil in a finding from a history.
	phrase *protocol.Phrase
	// grace is for how long a planned change can cause the finding.
	grace time.Duration
	// onlyServers is true for a finding of the kind NotChecked that hides nothing about topics and groups.
	onlyServers bool
	// recalled is true if the finding is from the history, because it cannot be checked now.
	recalled bool
	// count, if set, is the number in Cause. A history keeps the cause with the highest one.
	count int64
}

// key identifies a finding while its numbers change.
type key struct {
	kind    Kind
	subject string
}

func (f *Finding) key() key { return key{f.Kind, f.Subject} }

// NeedsPerson reports whether somebody must act now.
func (f Finding) NeedsPerson() bool { return f.Severity != Notice }

// IsOutage reports whether the finding describes Facts.Outage.
func (f Finding) IsOutage() bool {
	return f.Scope == OfServer && f.Kind != ServerImpaired && f.Kind != LinkBroken
}

// owner returns the namespace of the subject, or "". A history from version 1.5 lacks the field Namespace.
func (f *Finding) owner() string {
	switch f.Scope {
	case OfNamespace:
		return f.Subject
	case OfTopic, OfGroup:
		return namespace.OfName(f.Subject)
	}
	return ""
}

// In reports whether a finding is about a namespace, or its topics or groups. Each finding is in the namespace "".
func (f Finding) In(name string) bool {
	return name == "" || f.owner() == name
}

// sortWorstFirst sorts by severity. The kinds keep the order in which they first appear, and each is sorted by subject.
func sortWorstFirst(list []Finding) {
	first := map[Kind]int{}
	for i, f := range slices.Backward(list) {
		first[f.Kind] = i
	}
	slices.SortStableFunc(list, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(rank(a.Severity), rank(b.Severity)), first[a.Kind]-first[b.Kind], cmp.Compare(a.Subject, b.Subject))
	})
}

// describe sets the cause, in English.
func (f *Finding) describe(cause *protocol.Phrase) {
	f.phrase = cause
	f.Cause = cause.String()
}

// Translate returns the findings in the language of a function like fmt.Sprintf.
func Translate(list []Finding, translate func(format string, args ...any) string) []Finding {
	list = slices.Clone(list)
	for i, f := range list {
		if f.phrase != nil {
			list[i].Cause = f.phrase.In(translate)
		}
	}
	return list
}
