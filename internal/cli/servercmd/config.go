// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import "github.com/spf13/cobra"

func NewConfig() *cobra.Command {
	cmd := &cobra.Command{Use: "config", Short: "Show, explain, change and convert settings"}
	cmd.AddCommand(newConfigGet(), newConfigSet(), newConfigUnset(), newConfigDescribe(), newConfigConvert())
	return cmd
}
