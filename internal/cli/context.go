// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// contexts holds the clusters that a user has given names to. They are in contexts.json in the user's configuration directory.
type contexts struct {
	Current  string                  `json:"current,omitempty"`
	Contexts map[string]namedCluster `json:"contexts"`
}

// namedCluster has the defaults of the flags --nameserver and --cluster.
type namedCluster struct {
	NameServers    []string         `json:"nameServers"`
	Cluster        string           `json:"cluster,omitempty"`
	AccessKey      string           `json:"accessKey,omitempty"`
	SecretKey      string           `json:"secretKey,omitempty"`
	TLS            tlsconfig.Client `json:"tls,omitzero"`
	ClusterKeyFile string           `json:"clusterKeyFile,omitempty"`
}

// credentials returns those in the environment, or those of the context.
func (c *namedCluster) credentials() signing.Credentials {
	if own := credentialsInEnvironment(); own.AccessKey != "" {
		return own
	}
	return signing.Credentials{AccessKey: c.AccessKey, SecretKey: c.SecretKey}
}

func credentialsInEnvironment() signing.Credentials {
	return signing.Credentials{AccessKey: os.Getenv(accessKeyVariable), SecretKey: os.Getenv(secretKeyVariable)}
}

// Environment variables of client commands.
const (
	contextVariable   = "GODDARD_CONTEXT" // selects a context for one command or one shell
	accessKeyVariable = "GODDARD_ACCESS_KEY"
	secretKeyVariable = "GODDARD_SECRET_KEY"
)

func contextsFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "goddard", "contexts.json"), err
}

// readContexts returns the contexts; none if there is no file.
func readContexts() (*contexts, error) {
	c := &contexts{Contexts: map[string]namedCluster{}}
	file, err := contextsFile()
	if err != nil {
		return c, nil // the user has no configuration directory
	}
	text, err := textfile.Read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, c); err != nil {
		return nil, fmt.Errorf("%s: %w: correct or remove the file", file, err)
	}
	if c.Contexts == nil {
		c.Contexts = map[string]namedCluster{}
	}
	return c, nil
}

func (c *contexts) save() error {
	file, err := contextsFile()
	if err != nil {
		return err
	}
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	next := file + ".new"
	if err := os.WriteFile(next, append(text, '\n'), 0o600); err != nil {
		return err
	}
	return os.Rename(next, file)
}

// get returns a context by name.
func (c *contexts) get(name string) (namedCluster, error) {
	found, ok := c.Contexts[name]
	if !ok {
		return found, fmt.Errorf("there is no context %q: see 'goddard context list'", name)
	}
	return found, nil
}

// defaultCluster returns the name servers and the cluster of a command without -n: those of the context in GODDARD_CONTEXT, the name
// servers in NAMESRV_ADDR, those of the current context, or the local one.
func defaultCluster() (namedCluster, error) {
	local := namedCluster{NameServers: []string{defaultNameServer}}
	name, addrs := os.Getenv(contextVariable), splitAddrs(os.Getenv("NAMESRV_ADDR"))
	if name == "" && len(addrs) > 0 {
		return namedCluster{NameServers: addrs}, nil
	}
	c, err := readContexts()
	if err != nil {
		return local, err
	}
	if name == "" {
		name = c.Current
	}
	if name == "" {
		return local, nil
	}
	found, err := c.get(name)
	if err != nil {
		return local, err
	}
	return found, nil
}

func newContext() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "context",
		Short: "Give names to clusters, and select one",
		Long: "Store the name servers of clusters under names. Commands use the selected context if neither -n nor the variable NAMESRV_ADDR is\n" +
			"set. The variable " + contextVariable + " selects another one for a command or a shell.\n\n" +
			"If the brokers have access control, requests are signed with the keys of the context, or with those in the variables\n" +
			accessKeyVariable + " and " + secretKeyVariable + ".\n\n" +
			"Commands use TLS if the context does, or if one of these variables is set. They override the flags of 'goddard context set'\n" +
			"with the same names:\n  " + strings.Join(tlsVariables, "\n  "),
		Example: "  goddard context set prod -n 'ns1:9876;ns2:9876'\n  goddard context use prod\n  " + contextVariable + "=test goddard topic list",
	}
	cmd.AddCommand(newContextSet(), newContextUse(), newContextList(), newContextDelete())
	return cmd
}

func newContextUse() *cobra.Command {
	return &cobra.Command{
		Use:   "use NAME",
		Short: "Select a context",
		RunE: func(_ *cobra.Command, args []string) error {
			all, err := readContexts()
			if err != nil {
				return err
			}
			if _, err := all.get(args[0]); err != nil {
				return err
			}
			all.Current = args[0]
			return all.save()
		},
	}
}

func newContextDelete() *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a context",
		RunE: func(_ *cobra.Command, args []string) error {
			all, err := readContexts()
			if err != nil {
				return err
			}
			if _, err := all.get(args[0]); err != nil {
				return err
			}
			delete(all.Contexts, args[0])
			if all.Current == args[0] {
				all.Current = ""
			}
			return all.save()
		},
	}
}

func newContextList() *cobra.Command {
	var output outputFormat
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the contexts",
		RunE: func(cmd *cobra.Command, _ []string) error {
			all, err := readContexts()
			if err != nil {
				return err
			}
			if output.value == "json" {
				for name, c := range all.Contexts {
					c.SecretKey = ""
					all.Contexts[name] = c
				}
				return printJSON(cmd.OutOrStdout(), all)
			}
			rows := table{head: []string{"NAME", "NAME SERVERS", "CLUSTER", "SELECTED"}}
			for _, name := range slices.Sorted(maps.Keys(all.Contexts)) {
				selected := ""
				if name == all.Current {
					selected = "yes"
				}
				rows.add(name, strings.Join(all.Contexts[name].NameServers, ";"), all.Contexts[name].Cluster, selected)
			}
			return rows.print(cmd.OutOrStdout())
		},
	}
	output.addTo(cmd, "text", "json")
	return cmd
}
