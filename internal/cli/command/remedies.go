// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"regexp"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// confinedRefusal captures the kind and the name of the refused resource, and the namespace of the user.
var confinedRefusal = regexp.MustCompile(regexp.QuoteMeta(string(protocol.ErrNoRight)) + ` (\w+):(\S*) from .*?` +
	regexp.QuoteMeta(string(auth.ErrConfined)) + ` (\S+)\.`)

// confinedRemedy returns the advice for the refusal of a confined user's request.
func confinedRemedy(err error) string {
	const askAdministrator = "No role in a namespace allows this: ask an administrator of the cluster"
	parts := confinedRefusal.FindStringSubmatch(err.Error())
	if parts == nil || errors.Is(err, protocol.ErrNeedsAdmin) {
		return askAdministrator
	}
	kind, name, own := parts[1], parts[2], parts[3]
	name = strings.TrimPrefix(name, protocol.DeadLetterPrefix)
	name = strings.TrimPrefix(name, protocol.RetryPrefix)
	switch {
	case kind != "Topic" && kind != "Group":
		return "To read about that namespace, add --namespace " + own +
			". For anything else, ask an administrator of the cluster"
	case strings.HasPrefix(name, own+"%"):
		return "If the user's role there is too low, an administrator can raise it with 'goddard user confine'"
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
