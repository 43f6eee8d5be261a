// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Setting is the key of the broker setting that turns the translation on.
const Setting = "enableNamespaces"

// MaxLength is the maximum length of a namespace, in characters.
const MaxLength = 64

// separator stands between the namespace and the short name.
const separator = "%"

// Check returns an error if no namespace can have this name. The error is a *protocol.Error.
func Check(namespace string) error {
	if len(namespace) > MaxLength || strings.Contains(namespace, separator) || protocol.CheckTopic(namespace) != nil {
		return protocol.Errorf(protocol.InvalidParameter,
			"invalid namespace %.80q: want 1 to %d letters, digits or the characters _ - |", namespace, MaxLength)
	}
	if protocol.IsSystemName(Prefix(namespace)) {
		return protocol.Errorf(protocol.InvalidParameter,
			"invalid namespace %q: names that begin with %s or %s are reserved for the system",
			namespace, protocol.SystemTopicPrefix, protocol.SystemGroupPrefix)
	}
	return nil
}

// Prefix returns the text with which the full names of a namespace's topics and groups begin.
func Prefix(namespace string) string { return namespace + separator }

// markers are the beginnings of names that stay in front of the namespace. The queue of a lite topic is named
// %LMQ%$PARENT$NAME, so its marker must be tried before that of other light message queues.
var markers = [...]string{protocol.RetryPrefix, protocol.DeadLetterPrefix, protocol.LMQPrefix + "$", protocol.LMQPrefix}

// split cuts a name at the position of its namespace. A name can have several markers, as in %RETRY%%LMQ%group.
func split(name string) (before, rest string) {
	rest = name
	for found := true; found && strings.HasPrefix(rest, separator); {
		for _, marker := range markers {
			if rest, found = strings.CutPrefix(rest, marker); found {
				break
			}
		}
	}
	return name[:len(name)-len(rest)], rest
}

// OfName returns the namespace of a full name, or "" if the name has none.
//
// One kind of name is ambiguous. %RETRY%a_b%c is the retry topic of the group c in the namespace a_b, which OfName
// assumes. It is also that of a POP group a, which has no namespace and reads the topic b%c.
// For a message, use Holds. For such a topic, use OnlyLooksInside.
func OfName(name string) string {
	_, rest := split(name)
	namespace, _, found := strings.Cut(rest, separator)
	if !found {
		return ""
	}
	return namespace
}

// Contains reports whether a topic or group belongs to a namespace. The empty namespace contains all names.
func Contains(namespace, name string) bool { return namespace == "" || OfName(name) == namespace }

// Holds reports whether a stored message belongs to a namespace. A message that waits in a system topic, and a
// retry of a POP consumer, belong to the namespace of the topic to which they were sent.
func Holds(namespace string, r *message.Record) bool {
	topic := r.Topic
	if protocol.IsSystemTopic(string(topic)) {
		topic, _ = message.FindProperty(r.Properties, message.PropRealTopic)
	}
	name := string(topic)
	if group, _ := message.FindProperty(r.Properties, message.PropOriginGroup); len(group) > 0 {
		name, _ = protocol.SplitPopRetryTopic(string(group), name)
	}
	return Contains(namespace, name)
}

// Full returns the full name of a topic or group. It returns an empty name, and one that the namespace contains
// already, unchanged.
func Full(namespace, name string) string {
	if name == "" || Contains(namespace, name) {
		return name
	}
	before, rest := split(name)
	if group, topic, popped := strings.Cut(rest, "+"); popped && group != "" && before == protocol.RetryPrefix {
		return protocol.RetriedV2.Topic(Full(namespace, group), Full(namespace, topic))
	}
	return before + namespace + separator + rest
}

// fullTopicOfGroup is Full for a topic that a consumer group names. The retry topic of a POP consumer,
// %RETRY%GROUP_TOPIC, consists of two names, and only the group shows where the second name begins.
func fullTopicOfGroup(namespace, group, name string) string {
	topic, mark := protocol.SplitPopRetryTopic(group, name)
	if group == "" || mark == protocol.NotRetried {
		return Full(namespace, name)
	}
	return mark.Topic(Full(namespace, group), Full(namespace, topic))
}

// Short returns the short name of a topic or group. It returns a name of another namespace unchanged.
//
// Clients use the result in later requests, so Full always turns it into the given name again. For that reason,
// %RETRY%test%billing_test%orders keeps its second prefix: without the group, Full cannot find the topic in the name.
func Short(namespace, name string) string {
	if namespace == "" || !Contains(namespace, name) {
		return name
	}
	before, rest := split(name)
	rest = rest[len(namespace)+len(separator):]
	if before == protocol.RetryPrefix {
		rest = strings.Replace(rest, "+"+Prefix(namespace), "+", 1) // %RETRY%GROUP+TOPIC has the namespace twice
	}
	if short := before + rest; Full(namespace, short) == name {
		return short
	}
	return name
}

// CheckTopicLength returns an error if the namespace has made the full name of a topic too long.
func CheckTopicLength(full string) error {
	if strings.HasPrefix(full, separator) { // the limits of such topics follow from their group, or depend on settings
		return nil
	}
	return checkLength("topic", full, protocol.MaxTopicLength)
}

// CheckGroupLength returns an error if the namespace has made the full name of a consumer group too long.
func CheckGroupLength(full string) error { return checkLength("group", full, protocol.MaxGroupLength) }

func checkLength(kind, full string, limit int) error {
	if len(full) <= limit {
		return nil
	}
	return protocol.Errorf(protocol.InvalidParameter,
		"with its namespace, the %s %.200s has %d characters, and at most %d are allowed: shorten the %[1]s or the namespace",
		kind, full, len(full), limit)
}
