// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/config"
)

// defaultsFlag is the hidden flag --defaults, and so also the variable GODDARD_DEFAULTS. It selects nothing. Without it,
// a request for RocketMQ's defaults would get no explanation, and the variable would not even stop the start.
type defaultsFlag struct{}

func (d defaultsFlag) addTo(flags *pflag.FlagSet) {
	flags.VarPF(d, "defaults", "", "has no effect").Hidden = true
}

func (defaultsFlag) String() string { return "" }

func (defaultsFlag) Type() string { return "string" }

func (defaultsFlag) Set(text string) error {
	if text != config.SafeDefaults {
		return config.ErrOneSetOfDefaults
	}
	return nil
}
