// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// contexts holds the clusters that a user has given names to. They are in contexts.json in the user's configuration directory.
type contexts struct {
	Current  string                  `json:"current,omitempty"`
	Contexts map[string]NamedCluster `json:"contexts"`
}

// NamedCluster has the defaults of the flags --nameserver, --cluster and --namespace.
type NamedCluster struct {
	NameServers    []string         `json:"nameServers"`
	Cluster        string           `json:"cluster,omitempty"`
	Namespace      string           `json:"namespace,omitempty"`
	AccessKey      string           `json:"accessKey,omitempty"`
	SecretKey      string           `json:"secretKey,omitempty"`
	TLS            tlsconfig.Client `json:"tls,omitzero"`
	ClusterKeyFile string           `json:"clusterKeyFile,omitempty"`

	variables variables // They override the keys and the TLS options above.
}

// Credentials returns those in the environment, or those of the context.
func (c *NamedCluster) Credentials() signing.Credentials {
	if own := CredentialsInEnvironment(); own.AccessKey != "" && !c.variables.ignored {
		return own
	}
	return signing.Credentials{AccessKey: c.AccessKey, SecretKey: c.SecretKey}
}

func CredentialsInEnvironment() signing.Credentials {
	return signing.Credentials{AccessKey: os.Getenv(AccessKeyVariable), SecretKey: os.Getenv(SecretKeyVariable)}
}

// Environment variables of client commands.
const (
	ContextVariable   = "GODDARD_CONTEXT" // selects a context for one command or one shell
	AccessKeyVariable = "GODDARD_ACCESS_KEY"
	SecretKeyVariable = "GODDARD_SECRET_KEY"

	// AllStopWaitVariable replaces --all-stop-wait in the Helm chart, whose image may be too old to know that flag.
	AllStopWaitVariable = "GODDARD_ALL_STOP_WAIT"
)

func contextsFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "goddard", "contexts.json"), err
}

// ReadContexts returns the contexts; none if there is no file.
func ReadContexts() (*contexts, error) {
	c := &contexts{Contexts: map[string]NamedCluster{}}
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
		c.Contexts = map[string]NamedCluster{}
	}
	return c, nil
}

func (c *contexts) Save() error {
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

// CAFileOf returns the path at which 'goddard context login' keeps the CA of a context, unless a flag names another.
func CAFileOf(name string) (string, error) {
	file, err := contextsFile()
	return filepath.Join(filepath.Dir(file), url.QueryEscape(name)+".ca.pem"), err
}

// IgnoringVariables returns the context as --context uses it: without the keys and the TLS options in the environment.
func (c NamedCluster) IgnoringVariables() NamedCluster {
	c.variables.ignored = true
	return c
}

// Get returns a context by name.
func (c *contexts) Get(name string) (NamedCluster, error) {
	found, ok := c.Contexts[name]
	if !ok {
		return found, fmt.Errorf("there is no context %q: see 'goddard context list'", name)
	}
	return found, nil
}

// DefaultCluster returns the name servers and the cluster of a command without -n: those of the context in GODDARD_CONTEXT, the name
// servers in NAMESRV_ADDR, those of the current context, or the local one.
func DefaultCluster() (NamedCluster, error) {
	local := NamedCluster{NameServers: []string{DefaultNameServer}}
	name, addrs := os.Getenv(ContextVariable), SplitAddrs(os.Getenv("NAMESRV_ADDR"))
	if name == "" && len(addrs) > 0 {
		return NamedCluster{NameServers: addrs}, nil
	}
	c, err := ReadContexts()
	if err != nil {
		return local, err
	}
	if name == "" {
		name = c.Current
	}
	if name == "" {
		return local, nil
	}
	found, err := c.Get(name)
	if err != nil {
		return local, err
	}
	return found, nil
}

// Merge takes the options whose flags are on the command line.
func (c *NamedCluster) Merge(given *NamedCluster, changed func(flag string) bool) {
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
	take(namespaceFlag, &c.Namespace, given.Namespace)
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

// Prepare checks a context, and makes its paths absolute.
func (c *NamedCluster) Prepare() (err error) {
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return Usagef("--access-key and --secret-key-file must be used together")
	}
	if len(c.NameServers) == 0 {
		return Usagef("no name servers: use --nameserver")
	}
	if c.Namespace != "" {
		if err := CheckNamespace(c.Namespace); err != nil {
			return err
		}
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
