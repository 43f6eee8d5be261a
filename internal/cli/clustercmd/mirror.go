// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import "github.com/spf13/cobra"

func NewMirror() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "mirror",
		Short: "Watch and promote a cluster that follows another one",
		Long: "Watch and promote a mirror: a cluster whose servers were started with --mirror. -n names the name\n" +
			"servers of the mirror.",
	}
	cmd.AddCommand(newMirrorStatus(), newMirrorPromote(), newMirrorUnfence(), newMirrorForget())
	return cmd
}
