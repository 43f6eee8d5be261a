// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// confinedRemedy returns the advice for the refusal of a confined user's request.
func confinedRemedy(err error) string {
	const askAdministrator = "No role in a namespace allows this: ask an administrator of the cluster"
	refusal, ok := protocol.ConfinedRefusalOf(err)
	if !ok || errors.Is(err, protocol.ErrNeedsAdmin) {
		return askAdministrator
	}
	own := refusal.Namespace
	name := strings.TrimPrefix(refusal.Name, protocol.DeadLetterPrefix)
	name = strings.TrimPrefix(name, protocol.RetryPrefix)
	switch {
	case refusal.Kind != "Topic" && refusal.Kind != "Group":
		return "To read about that namespace, add --namespace " + own +
			". For anything else, ask an administrator of the cluster"
	case strings.HasPrefix(name, own+"%"):
		return "If the user's role there is too low, an administrator can raise it with 'goddard user confine'"
	case name == "*":
		return "It cannot ask about all topics or groups at once: name one, with --namespace " + own
	case strings.HasSuffix(name, "%") || protocol.IsSystemTopic(name):
		return askAdministrator
	}
	return "It can use only names in that namespace: select it with --namespace " + own
}

// removalError marks the error of a command that removes a topic.
type removalError struct{ error }

func (e removalError) Unwrap() error { return e.error }

// ExplainRemoval is like Explain, but does not advise creating a missing topic.
func (f *ClusterFlags) ExplainRemoval(err error) error {
	if err == nil {
		return nil
	}
	return f.Explain(removalError{err})
}
