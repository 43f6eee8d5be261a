// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package contextcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/text/textfile"
)

func newContextSet() *cobra.Command {
	var given command.NamedCluster
	var secretFile string
	cmd := &cobra.Command{
		Use:   "set NAME --nameserver ADDRESSES",
		Short: "Add or change a context",
		Long: "Add a context, or change an existing context. Options without a flag keep their values. An empty\n" +
			"value removes an option; --access-key '' removes both keys, and --tls=false all options for TLS.",
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := command.ReadContexts()
			if err != nil {
				return err
			}
			if given.SecretKey, err = readSecretFile(cmd, secretFile); err != nil {
				return err
			}
			c := all.Contexts[args[0]]
			c.Merge(&given, cmd.Flags().Changed)
			if err := c.Prepare(); err != nil {
				return err
			}
			all.Contexts[args[0]] = c
			if len(all.Contexts) == 1 {
				all.Current = args[0]
			}
			return all.Save()
		},
	}
	cmd.Flags().VarP((*command.AddrList)(&given.NameServers), "nameserver", "n", "name servers, HOST:PORT separated by ; or ,")
	cmd.Flags().StringVarP(&given.Cluster, "cluster", "c", "", "cluster, if the name servers have several")
	cmd.Flags().StringVar(&given.Namespace, "namespace", "", "`name` of the namespace in which commands look for topics and groups")
	cmd.Flags().StringVar(&given.AccessKey, "access-key", "", "access key, for brokers with access control")
	cmd.Flags().StringVar(&secretFile, "secret-key-file", "", "file with the secret key; - for standard input")
	cmd.Flags().StringVar(&given.ClusterKeyFile, "cluster-key-file", "", "`file` with the key of the cluster, for backups and changes of servers; only its path is stored")
	command.AddTLSFlags(cmd.Flags(), &given.TLS)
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
