// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Unchecked is the Kind of a warning that a rule could not be checked, so that other warnings may be missing.
const Unchecked Kind = "unchecked"

// Incomplete returns an error if a rule could not be checked. The change must then not be sent, unless it is forced.
func (all Warnings) Incomplete() error {
	if w := all.First(Unchecked); w != nil {
		return fmt.Errorf("%s, so nothing was changed: try again", w)
	}
	return nil
}

// unchecked returns a warning if a request for the facts of a rule has failed.
func unchecked(err error) Warnings {
	if !IsFailure(err) {
		return nil
	}
	return Warnings{CannotCheck(err)}
}

// CannotCheck returns the warning about a request for facts that has failed.
func CannotCheck(err error) Warning {
	return Warning{Unchecked, protocol.Say("the consequences of the change cannot be checked (%s)", err)}
}

// IsFailure reports whether another attempt could get the facts. That is not so if the user lacks the right to read
// them, if the server does not know the request, or if the topic does not exist.
func IsFailure(err error) bool {
	if partial, ok := errors.AsType[*admin.PartialError](err); ok {
		return slices.ContainsFunc(partial.Errs, IsFailure)
	}
	if errors.Is(err, protocol.ErrACLException) {
		return false // Java brokers with plain_acl.yml report a missing right as SYSTEM_ERROR, with this exception.
	}
	refused := admin.IsCode(err, protocol.NoPermission) || admin.IsCode(err, protocol.RequestCodeNotSupported)
	absent := errors.Is(err, admin.ErrNoTopic) || admin.IsCode(err, protocol.TopicNotExist)
	return err != nil && !refused && !absent
}

// uncheckedAt is like unchecked, but ignores the error if the facts of all changed broker groups are known.
func uncheckedAt(changed Configs, err error, known func(broker string) bool) Warnings {
	for broker := range changed {
		if err != nil && !known(broker) {
			return unchecked(err)
		}
	}
	return nil
}

// uncheckedSettings returns a warning if a rule has asked for the settings of the brokers in vain.
func (c *Checker) uncheckedSettings(changed Configs) Warnings {
	return uncheckedAt(changed, c.settingsErr, func(broker string) bool {
		return slices.ContainsFunc(c.settings(), func(s admin.Settings) bool { return s.Values["brokerName"] == broker })
	})
}
