// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// This file reads the remarks that carry more than a Cause. Their texts must never change, because RocketMQ and earlier
// releases send and expect them.

import (
	"regexp"
	"strings"
)

// Mark is a remark that has a meaning as a whole. Unlike a Cause, it is not found inside a longer remark, which may
// quote a user's text.
type Mark string

// Marks of requests and responses.
const (
	// MarkForwarded is in a request that a replica has forwarded to its master.
	MarkForwarded Mark = "forwarded by a replica"
	// MarkFollower is in the refusal of a broker that is not the master. It has not executed the request.
	MarkFollower Mark = "this broker is not the master of its group"
	// MarkDeposed is in the response of a broker that was replaced as the master while it executed the request.
	MarkDeposed Mark = "this broker is no longer the master of its group: the new one may have executed the request"
	// MarkOtherCluster is in a controller's refusal of a broker that has sent another ControllerClusterField.
	MarkOtherCluster Mark = "the controller belongs to another cluster than the broker"
	// MarkNoSlave is in RocketMQ's response to CONSUMER_SEND_MSG_BACK if it has stored the message without a slave.
	MarkNoSlave Mark = "SLAVE_NOT_AVAILABLE"
)

// Matches reports whether a remark is the mark.
func (m Mark) Matches(remark string) bool { return remark == string(m) }

// busyWords lists the words that stand in brackets at the start of RocketMQ's refusals, such as "[OVERLOAD]".
var busyWords = []string{"OVERLOAD", "TIMEOUT_CLEAN_QUEUE", "REJECTREQUEST", "PC_SYNCHRONIZED"}

// BusyWord returns the word with which a remark says why the broker is busy, such as "OVERLOAD". It returns "" if the
// remark begins with none of RocketMQ's words.
func BusyWord(remark string) string {
	for _, word := range busyWords {
		if strings.HasPrefix(remark, "["+word+"]") {
			return word
		}
	}
	return ""
}

// Parts of the remark with which Goddard's servers respond to a change of settings.
const (
	settingsIgnored = "ignored: "
	settingsRestart = "after a restart"
	settingsWarning = "warning: "
)

// SettingsRemark returns the remark of the response to a change of settings. invalid has the errors of ignored values,
// and restart has the keys that take effect after a restart.
func SettingsRemark(invalid, restart []string, warning string) string {
	var parts []string
	if len(invalid) > 0 {
		parts = append(parts, settingsIgnored+strings.Join(invalid, "; "))
	}
	if len(restart) > 0 {
		parts = append(parts, "takes effect "+settingsRestart+": "+strings.Join(restart, ", "))
	}
	if warning != "" {
		parts = append(parts, settingsWarning+warning)
	}
	return strings.Join(parts, "; ")
}

// SettingsOutcome is what a server reports about a change of settings.
type SettingsOutcome struct {
	Ignored string // why values were ignored, followed by the rest of the remark; "" if none was
	Restart bool   // a value takes effect only after a restart
	Warning string
}

// SettingsOutcomeOf reads a remark that SettingsRemark has written.
func SettingsOutcomeOf(remark string) SettingsOutcome {
	o := SettingsOutcome{Restart: strings.Contains(remark, settingsRestart)}
	if reason, ignored := strings.CutPrefix(remark, settingsIgnored); ignored {
		o.Ignored = reason
	}
	_, o.Warning, _ = strings.Cut(remark, settingsWarning)
	return o
}

// UnsupportedKey returns the attribute that a broker has refused with ErrUnsupportedKey, or "" for any other error.
func UnsupportedKey(err error) string {
	_, key, _ := strings.Cut(err.Error(), string(ErrUnsupportedKey))
	if end := strings.IndexAny(key, " ,;:)\n"); end >= 0 {
		return key[:end]
	}
	return key
}

// ConfinedRefusal describes a request that was refused because its user is confined to a namespace.
type ConfinedRefusal struct {
	Kind      string // the kind of the refused resource, such as "Topic"
	Name      string // the name of the refused resource
	Namespace string // the user's namespace
}

var confinedRefusal = regexp.MustCompile(regexp.QuoteMeta(string(ErrNoRight)) + ` (\w+):(\S*) from .*?` +
	regexp.QuoteMeta(string(ErrConfined)) + ` (\S+)\.`)

// ConfinedRefusalOf returns the details of an error with the cause ErrConfined, and whether the error has them.
func ConfinedRefusalOf(err error) (ConfinedRefusal, bool) {
	parts := confinedRefusal.FindStringSubmatch(err.Error())
	if parts == nil {
		return ConfinedRefusal{}, false
	}
	return ConfinedRefusal{Kind: parts[1], Name: parts[2], Namespace: parts[3]}, true
}
