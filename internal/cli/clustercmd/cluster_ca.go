// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newClusterCA() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Print the certificate of the cluster's CA, for clients",
		Long: "Print the certificate of the cluster's certificate authority (CA), with which clients verify the\n" +
			"servers. While the CA is being replaced, the output has two certificates.\n\n" +
			"The command must be sure that it has reached the cluster. So it needs the cluster key, or TLS with\n" +
			"the present CA.",
		Example: "  GODDARD_CLUSTER_KEY_FILE=cluster.key goddard cluster ca -n mq1 > ca.pem",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withCA(cmd, &f, func(_ *admin.Conn, status *protocol.CAStatus) error {
				if status.OwnCertificate {
					cmd.PrintErrln("goddard: warning: the server does not use this CA, because it has tls.server.certPath")
				}
				if f.Output.Value == "json" {
					return render.PrintJSON(cmd.OutOrStdout(), status)
				}
				_, err := render.Fprintf(cmd.OutOrStdout(), "%s", render.Lines(status.PEM()))
				return err
			})
		},
	}
	f.AddForControllers(cmd)
	cmd.AddCommand(newClusterCARotate())
	return cmd
}

// withCA calls use with the cluster's CA. It is an error if there is none.
func withCA(cmd *cobra.Command, f *command.ClusterFlags, use func(*admin.Conn, *protocol.CAStatus) error) error {
	a, err := f.VerifiedAdmin(f.Timeout)
	if err != nil {
		return err
	}
	defer func() { _ = a.Close() }()
	status, err := clusteradmin.ReadCA(cmd.Context(), a)
	if err != nil {
		return f.Explain(err)
	}
	if len(status.Authorities) == 0 {
		return fmt.Errorf("the cluster has no CA: %s", status.Missing)
	}
	return f.Explain(use(a, status))
}

func newClusterCARotate() *cobra.Command {
	var f command.ClusterFlags
	var confirm command.Confirmation
	var finish bool
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Replace the cluster's CA, in two steps",
		Long: "Create the next CA. The servers keep using the current one, and 'goddard cluster ca' prints both.\n" +
			"--finish lets the old CA sign the next one, switches the servers to it, and deletes the old key.\n" +
			"Clients that trust either CA keep working. Both steps need the cluster key.",
		Example: "  goddard cluster ca rotate\n  goddard cluster ca > ca.pem\n  goddard cluster ca rotate --finish",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withCA(cmd, &f, func(a *admin.Conn, status *protocol.CAStatus) (err error) {
				step := protocol.ChangeCAHeader{Action: protocol.BeginCA}
				report := "The cluster has a next CA. Give all clients the output of 'goddard cluster ca', and repeat\n" +
					"'goddard context login'. Then run 'goddard cluster ca rotate --finish'."
				if !signsSuccessors(status.Authorities[0]) {
					report += "\n" + restartFirst
				}
				if finish {
					if step, err = finishingStep(cmd, &confirm, status); err != nil {
						return err
					}
					report = "The servers use the new CA. A client trusts the old one until it has the new output of\n" +
						"'goddard cluster ca' and has restarted."
				}
				if status, err = clusteradmin.ChangeCA(cmd.Context(), a, step); err != nil {
					return err
				}
				if f.Output.Value == "json" {
					return render.PrintJSON(cmd.OutOrStdout(), status)
				}
				_, err = render.Fprintln(cmd.OutOrStdout(), render.Lines(report))
				return err
			})
		},
	}
	f.AddForControllers(cmd)
	confirm.AddTo(cmd)
	cmd.Flags().BoolVar(&finish, "finish", false, "switch the servers to the next CA")
	return cmd
}

// finishingStep returns the request that switches to the next CA, after the user has agreed.
func finishingStep(cmd *cobra.Command, confirm *command.Confirmation, status *protocol.CAStatus) (protocol.ChangeCAHeader, error) {
	step := protocol.ChangeCAHeader{Action: protocol.FinishCA}
	if len(status.Authorities) < 2 {
		return step, errors.New("the cluster has no next CA: begin with 'goddard cluster ca rotate'")
	}
	step.Next = status.Authorities[1].ID
	question := "Switch to the next CA?"
	if !signsSuccessors(status.Authorities[0]) {
		question = "Clients that have not restarted with both CAs may be unable to connect afterwards. " + question
	}
	return step, confirm.Confirm(cmd, change.Known{Asks: change.AskPerson}, question)
}

const restartFirst = "Before that, restart the clients: the current CA is from Goddard 1.5.0, and not all of them accept its\n" +
	"signature on the next one."

// signsSuccessors reports whether all clients accept the signature of a CA on another CA.
func signsSuccessors(a protocol.Authority) bool {
	block, _ := pem.Decode([]byte(a.Certificate))
	if block == nil {
		return false
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	return err == nil && !cert.MaxPathLenZero
}
