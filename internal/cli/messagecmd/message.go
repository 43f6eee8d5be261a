// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import "github.com/spf13/cobra"

func NewMessage() *cobra.Command {
	cmd := &cobra.Command{Use: "message", Short: "Find, browse, trace and resend messages"}
	cmd.AddCommand(newMessageGet(), newMessageSearch(), newMessageBrowse(), newMessageTrace(),
		newMessageResend(), newMessageRestore(), newMessageConsume())
	return cmd
}
