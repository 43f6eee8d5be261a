// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import "github.com/spf13/cobra"

func NewClient() *cobra.Command {
	cmd := &cobra.Command{Use: "client", Short: "List connected clients, and show what a consumer does"}
	cmd.AddCommand(newClientList(), newClientDescribe())
	return cmd
}

// clientLine is the JSON form of a client in a group.
type clientLine struct {
	Group    string `json:"group"`
	Client   string `json:"client"`
	Role     string `json:"role"` // producer or consumer
	Addr     string `json:"addr"`
	Language string `json:"language"`
	Version  string `json:"version"`
}
