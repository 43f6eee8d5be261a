// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/header"
)

// Consent is a set of the kinds of harm that a change may do. A broker refuses a change that needs more than its request
// carries. Only Goddard has this.
type Consent uint32

// The kinds of harm. Their values are part of an Assessment.
const (
	// ConsentLoss lets a lower limit remove unread messages.
	ConsentLoss Consent = 1 << iota
	// ConsentDisorder lets the keys of an ordered topic go to other queues.
	ConsentDisorder
	// ConsentHiddenQueues makes removed queues unreadable at once, although they have unread messages.
	ConsentHiddenQueues
	// ConsentUncounted lowers a limit at a broker group that cannot tell what it would lose.
	ConsentUncounted

	// ConsentAll is what --force gives. It includes the kinds of later releases.
	ConsentAll = ^Consent(0)
)

// consentNames has the names of the kinds, in the order of their bits.
var consentNames = []string{"loss", "disorder", "hidden-queues", "uncounted"}

// These header fields belong to the requests that change settings, topics or groups.
const (
	// ConsentField has the names of the kinds of harm that the user has accepted, separated by commas.
	ConsentField = "goddardConsent"
	// ForceField with the value "true" stands for ConsentAll, unless the request has ConsentField.
	ForceField = "goddardForce"
)

// Covers reports whether c has all kinds in needed.
func (c Consent) Covers(needed Consent) bool { return needed&^c == 0 }

// String returns the value of ConsentField.
func (c Consent) String() string {
	var names []string
	for i, name := range consentNames {
		if c.Covers(1 << i) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// Forces reports whether a broker that knows only ForceField takes c for ConsentAll. A plan must then show all harm.
func (c Consent) Forces() bool { return !ConsentUncounted.Covers(c) }

// AddTo adds c to the fields of a request.
func (c Consent) AddTo(fields *header.Fields) {
	if c != 0 && c != ConsentAll {
		fields.Add(ConsentField, c.String())
	}
	if c.Forces() {
		fields.Add(ForceField, "true")
	}
}

// ConsentIn returns the consent in the fields of a request. It ignores the kinds that it does not know.
func ConsentIn(fields header.Fields) (c Consent) {
	text, typed := fields.Get(ConsentField)
	if !typed && fields.Text(ForceField) == "true" {
		return ConsentAll
	}
	for name := range strings.SplitSeq(string(text), ",") {
		for i, known := range consentNames {
			if name == known {
				c |= 1 << i
			}
		}
	}
	return c
}
