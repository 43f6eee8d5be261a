// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

func newContextSet() *cobra.Command {
	var given namedCluster
	var secretFile string
	cmd := &cobra.Command{
		Use:   "set NAME --nameserver ADDRESSES",
		Short: "Add or change a context",
		Long: "Add a context, or change what the flags name and keep the rest. An empty value removes an option; --access-key '' removes both keys,\n" +
			"and --tls=false all options for TLS.",
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := readContexts()
			if err != nil {
				return err
			}
			if given.SecretKey, err = readSecretFile(cmd, secretFile); err != nil {
				return err
			}
			c := all.Contexts[args[0]]
			c.merge(&given, cmd.Flags().Changed)
			if err := c.prepare(); err != nil {
				return err
			}
			all.Contexts[args[0]] = c
			if len(all.Contexts) == 1 {
				all.Current = args[0]
			}
			return all.save()
		},
	}
	cmd.Flags().VarP((*addrList)(&given.NameServers), "nameserver", "n", "name servers, HOST:PORT separated by ; or ,")
	cmd.Flags().StringVarP(&given.Cluster, "cluster", "c", "", "cluster, if the name servers have several")
	cmd.Flags().StringVar(&given.AccessKey, "access-key", "", "access key, for brokers with access control")
	cmd.Flags().StringVar(&secretFile, "secret-key-file", "", "file with the secret key; - for standard input")
	cmd.Flags().StringVar(&given.ClusterKeyFile, "cluster-key-file", "", "`file` with the key of the cluster, for backups and changes of servers; only its path is stored")
	addTLSFlags(cmd.Flags(), &given.TLS)
	return cmd
}

// readSecretFile returns the key of --secret-key-file, or "" without a path.
func readSecretFile(cmd *cobra.Command, path string) (secret string, err error) {
	var text []byte
	switch path {
	case "":
		return "", nil
	case "-":
		text, err = textfile.ReadAll(cmd.InOrStdin())
	default:
		text, err = textfile.Read(path)
	}
	if secret = strings.TrimSpace(string(text)); err == nil && secret == "" {
		err = fmt.Errorf("--secret-key-file %s: the file is empty", path)
	}
	return secret, err
}

// merge takes the options whose flags are on the command line.
func (c *namedCluster) merge(given *namedCluster, changed func(flag string) bool) {
	if changed("nameserver") {
		c.NameServers = given.NameServers
	}
	if changed("access-key") && given.AccessKey != c.AccessKey {
		c.AccessKey, c.SecretKey = given.AccessKey, ""
	}
	if changed("tls") && !given.TLS.Enable {
		c.TLS = tlsconfig.Client{}
	}
	c.TLS.Enable = c.TLS.Enable || given.TLS.Enable
	hadTLS := c.TLS != tlsconfig.Client{}
	if changed("tls-insecure") {
		c.TLS.Insecure = given.TLS.Insecure
	}
	take := func(flag string, to *string, value string) {
		if changed(flag) {
			*to = value
		}
	}
	take("cluster", &c.Cluster, given.Cluster)
	take("secret-key-file", &c.SecretKey, given.SecretKey)
	take("cluster-key-file", &c.ClusterKeyFile, given.ClusterKeyFile)
	take("tls-ca-file", &c.TLS.CAFile, given.TLS.CAFile)
	take("tls-cert-file", &c.TLS.CertFile, given.TLS.CertFile)
	take("tls-key-file", &c.TLS.KeyFile, given.TLS.KeyFile)
	take("tls-server-name", &c.TLS.ServerName, given.TLS.ServerName)
	if given.TLS.CAFile != "" && !changed("tls-insecure") { // an authority asks for verification
		c.TLS.Insecure = false
	}
	if hadTLS && c.TLS == (tlsconfig.Client{}) { // removing the last option must not turn TLS off
		c.TLS.Enable = true
	}
}

// prepare checks a context, and makes its paths absolute.
func (c *namedCluster) prepare() (err error) {
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return errors.New("--access-key and --secret-key-file must be used together")
	}
	if len(c.NameServers) == 0 {
		return errors.New("no name servers: use --nameserver")
	}
	if c.ClusterKeyFile != "" {
		if c.ClusterKeyFile, err = filepath.Abs(c.ClusterKeyFile); err != nil {
			return err
		}
		if _, err := clusterkey.Open(clusterkey.Config{File: c.ClusterKeyFile}); err != nil {
			return err
		}
	}
	return prepareTLS(&c.TLS)
}
