// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package contextcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// login is one run of 'goddard context login'.
type login struct {
	given   command.NamedCluster // has the flags
	user    string
	caFile  string
	timeout time.Duration
}

func newContextLogin() *cobra.Command {
	var l login
	cmd := &cobra.Command{
		Use:   "login NAME --nameserver ADDRESSES --cluster-key-file FILE",
		Short: "Save and select a complete context, with the help of the cluster key",
		Long: "Connect with the cluster key, and fetch the certificate of the cluster's CA and the secret key of an\n" +
			"administrator. Then check that they work, save them as a context, and select it.\n\n" +
			"For an existing context, NAME is enough. Repeat the command after a change of the CA or of the\n" +
			"administrator's key. The flags for TLS are for servers with certificates of their own.",
		Example: "  goddard context login prod -n mq1,mq2,mq3 --cluster-key-file cluster.key --save-ca ca.pem",
		RunE:    func(cmd *cobra.Command, args []string) error { return l.run(cmd, args[0]) },
	}
	flags := cmd.Flags()
	flags.VarP((*command.AddrList)(&l.given.NameServers), "nameserver", "n", "name servers, HOST:PORT separated by ; or ,")
	flags.StringVar(&l.given.ClusterKeyFile, "cluster-key-file", "", "`file` with the key of the cluster; only its path is stored")
	flags.StringVar(&l.user, "user", "", "`name` of the administrator (default: the user of the context, or "+auth.FirstUser+")")
	flags.StringVar(&l.caFile, "save-ca", "", "also write the certificate of the CA to this `file`, for applications")
	flags.DurationVar(&l.timeout, "timeout", 5*time.Second, "maximum time to wait for the response of a server")
	command.AddTLSFlags(flags, &l.given.TLS)
	return cmd
}

func (l *login) run(cmd *cobra.Command, name string) error {
	all, err := command.ReadContexts()
	if err != nil {
		return err
	}
	c := all.Contexts[name]
	c.Merge(&l.given, cmd.Flags().Changed)
	if c.ClusterKeyFile == "" {
		return command.Usagef("--cluster-key-file is missing: without the cluster key, use 'goddard context set'")
	}
	ownFile, err := command.CAFileOf(name)
	if err != nil {
		return err
	}
	if c.TLS.CAFile == ownFile { // It is fetched again, and may be missing.
		c.TLS.CAFile = ""
	}
	if err := c.Prepare(); err != nil {
		return err
	}
	status, err := l.fetch(cmd.Context(), &c)
	if err != nil {
		return err
	}
	switch usesCA := len(status.Authorities) > 0 && !status.OwnCertificate && !status.NoTLS; {
	case usesCA:
		if err := l.saveCA(ownFile, []byte(status.PEM())); err != nil {
			return fmt.Errorf("save the CA: %w", err)
		}
		c.TLS.CAFile, c.TLS.Insecure = ownFile, false
	case l.caFile != "":
		return fmt.Errorf("--save-ca: the server uses no CA of the cluster: %s", whyUnused(status))
	case status.OwnCertificate && !status.NoTLS:
		c.TLS.Enable = true
	case c.TLS == tlsconfig.Client{}:
		cmd.PrintErrln("goddard: warning: the context sends messages in plain text: " + whyUnused(status))
	}
	if err := l.check(cmd.Context(), c); err != nil {
		return fmt.Errorf("the context was not saved, because it does not work: %w", err)
	}
	all.Contexts[name], all.Current = c, name
	if err := all.Save(); err != nil {
		return err
	}
	_, err = render.Fprintf(cmd.OutOrStdout(), "context %s is saved and selected\n", name)
	return err
}

// connectionOf returns how commands connect with a context.
func connectionOf(ctx context.Context, c command.NamedCluster) (*command.Connection, error) {
	conn := &command.Connection{Env: command.EnvOf(ctx)}
	return conn, conn.Use(c.IgnoringVariables())
}

// fetch puts the keys of the administrator into c, and returns the cluster's CA. It connects with only the cluster key.
func (l *login) fetch(ctx context.Context, c *command.NamedCluster) (*protocol.CAStatus, error) {
	conn, err := connectionOf(ctx, command.NamedCluster{NameServers: c.NameServers, ClusterKeyFile: c.ClusterKeyFile})
	if err != nil {
		return nil, err
	}
	a, err := conn.VerifiedAdmin(l.timeout)
	if err != nil {
		return nil, err
	}
	defer func() { _ = a.Close() }()
	if err := l.fetchUser(ctx, a, c); err != nil {
		return nil, conn.Explain(err)
	}
	status, err := clusteradmin.ReadCA(ctx, a)
	return status, conn.Explain(err)
}

func (l *login) fetchUser(ctx context.Context, a *admin.Conn, c *command.NamedCluster) error {
	users, err := accessadmin.CopyUsers(ctx, a, admin.Target{Cluster: c.Cluster}, auth.Use{})
	if errors.Is(err, protocol.ErrAccessOff) {
		return nil
	}
	if err != nil {
		return err
	}
	name := cmp.Or(l.user, c.AccessKey, auth.FirstUser)
	i := slices.IndexFunc(users, func(u auth.User) bool {
		return u.Name == name && u.Role == auth.Admin && !u.Disabled && u.Secret() != ""
	})
	if i < 0 {
		return fmt.Errorf("the cluster has no administrator %q with a secret key: name another one with --user", name)
	}
	c.AccessKey, c.SecretKey = name, users[i].Secret()
	return nil
}

// check connects as 'goddard produce' does, without the cluster key.
func (l *login) check(ctx context.Context, c command.NamedCluster) error {
	c.ClusterKeyFile = ""
	conn, err := connectionOf(ctx, c)
	if err != nil {
		return err
	}
	a, err := conn.Admin(l.timeout)
	if err != nil {
		return err
	}
	defer func() { _ = a.Close() }()
	_, err = a.Clusters(ctx)
	return conn.Explain(err)
}

// saveCA writes the certificates to the file of --save-ca, and to that of the context.
func (l *login) saveCA(ownFile string, certificates []byte) error {
	if l.caFile != "" {
		if err := os.WriteFile(l.caFile, certificates, 0o644); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(filepath.Dir(ownFile), 0o700); err != nil {
		return err
	}
	return vfs.ReplaceFile(vfs.OS, ownFile, certificates)
}

// whyUnused returns why a server presents no certificate from the cluster's CA.
func whyUnused(status *protocol.CAStatus) string {
	switch {
	case status.NoTLS:
		return "the server has tls.server.mode=disabled"
	case status.OwnCertificate:
		return "the server has tls.server.certPath"
	}
	return "the cluster has no CA: " + status.Missing
}
