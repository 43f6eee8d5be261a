// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
)

// checkVariables returns an error if a misspelled environment variable asks for a protection, and the process would run
// without that protection. Other unknown variables cause only a warning, because they may belong to another program.
func (f *serverFlags) checkVariables(s *settings, r roles, environ []string) error {
	var faults []error
	reserved := slices.Concat(f.envNames, command.TLSVariables)
	for _, variable := range config.UnknownVariables(environ, s.targets, reserved) {
		meant := f.missingFlag(s, variable)
		if meant == "" {
			meant = s.missingSetting(r, variable)
		}
		if meant != "" && !slices.Contains(f.ignored, variable.Key) {
			faults = append(faults, fmt.Errorf("environment variable %s has no effect, so the server would run without "+
				"the protection that it asks for: rename it to %s, or remove it",
				variable.Key, config.EnvName(meant)))
		}
	}
	return errors.Join(faults...)
}

// missingFlag returns the flag for protection that a misspelled variable asks for, unless that protection is on.
// Otherwise it returns "".
func (f *serverFlags) missingFlag(s *settings, variable config.KV) string {
	misspells := func(flag string, edits int) bool {
		name := config.EnvName(flag)
		return slices.Contains(f.envNames, name) && config.Distance(strings.ToUpper(variable.Key), name) <= edits
	}
	var mode authMode
	switch {
	case misspells("auth", 1) && mode.Set(variable.Value) == nil && mode == authOn && s.node.Access == nil:
		return "auth"
	case misspells("cluster-key-file", 2) && variable.Value != "" && f.keyFile == "":
		return "cluster-key-file"
	}
	return ""
}

// missingSetting returns the key of the setting for protection that a misspelled variable asks for, if the process has
// that setting and the protection is off. Otherwise it returns "".
func (s *settings) missingSetting(r roles, variable config.KV) string {
	key := config.MeantProtection(variable)
	if _, isAccess := config.Get(&s.extras.access, key); isAccess && (s.node.Access != nil || !r.hasData()) {
		return "" // access control is on, or the process does not read this setting from the environment
	}
	for _, target := range s.targets {
		value, known := config.Get(target.Config, key)
		if known && !config.AsksForProtection(config.KV{Key: key, Value: value}) {
			return key
		}
	}
	return ""
}
