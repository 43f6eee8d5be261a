// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/node/mirrorsite"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// mirrorSecretVariable has the secret key for --mirror-access-key. Other users of the machine could read a flag.
const mirrorSecretVariable = "GODDARD_MIRROR_SECRET_KEY"

// mirrorFlags say how a mirror reaches its source.
type mirrorFlags struct {
	nameServers []string
	keyFile     string
	accessKey   string
	demote      string
	tls         tlsconfig.Client
}

func (m *mirrorFlags) addTo(flags *pflag.FlagSet) {
	flags.Var((*command.AddrList)(&m.nameServers), "mirror", "be a read-only copy of the cluster with the name servers `HOST[:PORT],...`, until 'goddard mirror promote'")
	flags.StringVar(&m.demote, "mirror-demote", "",
		"become the mirror even though this site has served clients after the other site was promoted; "+
			"'goddard mirror status' shows its `ID`")
	flags.StringVar(&m.keyFile, "mirror-key-file", "", "`file` with the cluster key of the mirrored cluster, if that is Goddard and has one")
	flags.StringVar(&m.accessKey, "mirror-access-key", "", "`NAME` of an administrator of the mirrored cluster, whose secret key is in "+mirrorSecretVariable)
	flags.BoolVar(&m.tls.Enable, "mirror-tls", false, "connect to the mirrored cluster with TLS")
	flags.StringVar(&m.tls.CAFile, "mirror-tls-ca", "", "`file` with the authorities of the mirrored cluster's certificates (default: those of the system)")
	flags.StringVar(&m.tls.CertFile, "mirror-tls-cert", "", "`file` with a client certificate for the mirrored cluster")
	flags.StringVar(&m.tls.KeyFile, "mirror-tls-key", "", "`file` with the key of --mirror-tls-cert")
	flags.StringVar(&m.tls.ServerName, "mirror-tls-server-name", "", "`NAME` in the certificates of the mirrored cluster (default: the host of each address)")
}

// config returns nil if the server is no mirror.
func (m *mirrorFlags) config(cluster *node.ClusterConfig, environ []string) (*mirrorsite.Config, error) {
	secure := m.tls != tlsconfig.Client{}
	if len(m.nameServers) == 0 {
		if m.keyFile != "" || m.accessKey != "" || m.demote != "" || secure {
			return nil, command.Usagef("the flags --mirror-... need --mirror with the name servers of the cluster to copy")
		}
		return nil, nil
	}
	addrs, err := route.ParseAddresses(m.nameServers...)
	if err != nil {
		return nil, command.Usagef("--mirror: %w", err)
	}
	c := &mirrorsite.Config{NameServers: addrs.Fixed, TLS: m.tls, KeyFile: m.keyFile, Demote: m.demote}
	for _, variable := range environ {
		if secret, ok := strings.CutPrefix(variable, mirrorSecretVariable+"="); ok && m.accessKey != "" {
			c.Credentials = signing.Credentials{AccessKey: m.accessKey, SecretKey: secret}
		}
	}
	switch {
	case len(addrs.ListURLs) > 0:
		return nil, command.Usagef("--mirror: want the addresses of the name servers, not a URL")
	case cluster.Named || cluster.Groups > 0 || cluster.Replicas > 0:
		return nil, command.Usagef("--mirror excludes brokerName, --groups and --replicas: each server of a mirror has all groups of the source, under their names")
	case slices.ContainsFunc(c.NameServers, func(addr string) bool { return slices.Contains(cluster.Join, addr) }):
		return nil, command.Usagef("--mirror and --join name the same server: --mirror wants the name servers of the other cluster")
	case m.accessKey != "" && c.Credentials.SecretKey == "":
		return nil, errors.New("--mirror-access-key needs the secret key in the environment variable " + mirrorSecretVariable)
	case m.keyFile != "" && secure:
		return nil, command.Usagef("--mirror-key-file excludes the flags --mirror-tls...: connections with a cluster key have their own TLS")
	}
	if _, err = m.tls.Config(); err != nil {
		return nil, fmt.Errorf("TLS for --mirror: %s", strings.ReplaceAll(err.Error(), "--tls", "--mirror-tls"))
	}
	return c, nil
}
