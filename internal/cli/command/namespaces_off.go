// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/namespace"
)

// aboutNamespaces is the annotation of the commands that AboutNamespaces has marked.
const aboutNamespaces = "about namespaces"

// AboutNamespaces makes a command, or all commands below it, warn if the cluster has namespaces off. Other commands warn
// only if they run in a namespace.
func AboutNamespaces(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		AboutNamespaces(sub)
	}
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[aboutNamespaces] = "true"
}

// WarnIfNamespacesOff prints a warning if the cluster has namespaces off. It asks a name server only at its first call,
// and ignores errors, which the command's own requests report.
func (c *Connection) WarnIfNamespacesOff(cmd *cobra.Command) {
	if c.askedForNamespaces {
		return
	}
	c.askedForNamespaces = true
	quiet := *c
	quiet.ErrOut = nil
	quiet.attempt = nil // The arguments are not checked yet.
	quiet.Patience = 0
	a, err := quiet.Admin(similarTimeout)
	if err != nil {
		return
	}
	defer func() { _ = a.Close() }()
	ctx, cancel := context.WithTimeout(cmd.Context(), similarTimeout)
	defer cancel()
	cluster, _ := cmd.Flags().GetString("cluster") // Without the flag, the question is about all clusters.
	resp, err := a.AskNameServer(ctx, namespace.Query(cluster))
	if err == nil && resp.Fields.Text(namespace.QueryField) == "false" {
		cmd.PrintErrf("goddard: namespaces are off in this cluster, so only clients that send full names, such as test%%orders, reach them: "+
			"see \"Namespaces for existing data\" in the manual before you run 'goddard config set %s=true'\n", namespace.Setting)
	}
}
