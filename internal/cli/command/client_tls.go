// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// Environment variables for the TLS of client commands. They are named after the flags of 'goddard context set'.
const (
	TLSVariable           = "GODDARD_TLS"
	TLSCAVariable         = "GODDARD_TLS_CA_FILE"
	TLSCertVariable       = "GODDARD_TLS_CERT_FILE"
	TLSKeyVariable        = "GODDARD_TLS_KEY_FILE"
	TLSServerNameVariable = "GODDARD_TLS_SERVER_NAME"
	TLSInsecureVariable   = "GODDARD_TLS_INSECURE"
)

var TLSVariables = []string{TLSVariable, TLSCAVariable, TLSCertVariable, TLSKeyVariable, TLSServerNameVariable, TLSInsecureVariable}

// AddTLSFlags adds the flags with which a context gets TLS.
func AddTLSFlags(flags *pflag.FlagSet, c *tlsconfig.Client) {
	flags.BoolVar(&c.Enable, "tls", false, "connect with TLS; each of the other flags for TLS implies this")
	flags.StringVar(&c.CAFile, "tls-ca-file", "", "PEM `file` with the authorities that sign the certificates of the servers (default: those of the system)")
	flags.StringVar(&c.CertFile, "tls-cert-file", "", "PEM `file` with a client certificate")
	flags.StringVar(&c.KeyFile, "tls-key-file", "", "PEM `file` with the key of that certificate")
	flags.StringVar(&c.ServerName, "tls-server-name", "", "`name` that the certificates of the servers must have (default: the host of each address)")
	flags.BoolVar(&c.Insecure, "tls-insecure", false, "do not verify the certificates of the servers")
}

// prepareTLS checks the files of a new context, and makes their paths absolute.
func prepareTLS(c *tlsconfig.Client) (err error) {
	for _, path := range []*string{&c.CAFile, &c.CertFile, &c.KeyFile} {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	_, err = c.Config()
	return err
}

// tlsOptions returns the options of the context. Each variable that is set overrides its option.
func (c *NamedCluster) tlsOptions() (tlsconfig.Client, error) {
	o := c.TLS
	for name, to := range map[string]*string{TLSCAVariable: &o.CAFile, TLSCertVariable: &o.CertFile, TLSKeyVariable: &o.KeyFile, TLSServerNameVariable: &o.ServerName} {
		if value := c.variables.get(name); value != "" {
			*to = value
		}
	}
	for name, to := range map[string]*bool{TLSVariable: &o.Enable, TLSInsecureVariable: &o.Insecure} {
		if value := c.variables.get(name); value != "" {
			var err error
			if *to, err = textvalue.Bool(value); err != nil {
				return o, fmt.Errorf("%s=%s: %w", name, value, err)
			}
		}
	}
	if c.variables.get(TLSVariable) != "" && !o.Enable {
		return tlsconfig.Client{}, nil
	}
	return o, nil
}

// TurnsTLSOff reports whether the environment asks for plain text, also for secret keys.
func TurnsTLSOff() bool {
	on, err := textvalue.Bool(os.Getenv(TLSVariable))
	return err == nil && !on && os.Getenv(TLSVariable) != ""
}

// Use takes the name servers, the credentials and the TLS of a cluster.
func (c *Connection) Use(named NamedCluster) error {
	c.NameServers, c.Credentials, c.KeyFile = named.NameServers, named.Credentials(), named.ClusterKeyFile
	c.variables = named.variables
	c.otherUser = c.Credentials.AccessKey != named.AccessKey
	options, err := named.tlsOptions()
	if err != nil {
		return err
	}
	if c.currentTLS, err = options.Watch(); err != nil {
		return err
	}
	c.TLSOptions, c.TLS = options, c.currentTLS()
	c.plainSecrets = c.TLS == nil && c.variables.get(TLSVariable) != ""
	return nil
}

// UseDefault is use for the name servers of a flag or, without any, for the default cluster.
func (c *Connection) UseDefault(nameServers []string) error {
	if len(nameServers) > 0 {
		return c.Use(NamedCluster{NameServers: nameServers})
	}
	named, err := DefaultCluster()
	if err != nil {
		return err
	}
	return c.Use(named)
}

// tlsRemedy returns what to change if TLS may be the cause of an error, otherwise "".
func (c *Connection) tlsRemedy(err error) string {
	const orContext = " (see 'goddard context --help')"
	if errors.Is(err, confidential.ErrNoTLS) {
		return "if the server has TLS disabled and you trust the network, " + TLSVariable + "=false sends the keys in plain text"
	}
	switch tlsFailureOf(err) {
	case notTLS:
		return ""
	case noAlternativeNames:
		return "the certificate of the server has no alternative names, so no name can match: sign it again with 'openssl x509 -req ... -extfile FILE', " +
			"where FILE has the line subjectAltName=DNS:HOST,IP:ADDRESS. Until then, " + TLSInsecureVariable + "=true encrypts without verifying the server"
	case unknownAuthority:
		return "set " + TLSCAVariable + " to the file of the authority that has signed the certificate of the server" + orContext +
			". After a replacement of the cluster's CA, repeat 'goddard context login'"
	case wrongName:
		return "set " + TLSServerNameVariable + " to one of the alternative names in the certificate of the server" + orContext
	case serverCertExpired:
		return "renew the certificate of the server or of its authority, or correct the clock of this machine"
	case clientCertExpired:
		return "renew the client certificate in " + TLSCertVariable + orContext
	case serverCertUnusable:
		return "the server answers, but its certificate cannot be used: replace the certificate"
	case handshakeRefused:
		return "the server may have no TLS: " + TLSVariable + "=false connects without it"
	}
	switch {
	case c.TLS == nil:
		return "if the server requires TLS, set " + TLSCAVariable + " or " + TLSVariable + "=true" + orContext
	case c.TLS.GetClientCertificate == nil:
		return "unless the server has just stopped, it may require a client certificate: set " +
			TLSCertVariable + " and " + TLSKeyVariable + orContext
	}
	return "if the server has refused the client certificate, its log has the reason"
}
