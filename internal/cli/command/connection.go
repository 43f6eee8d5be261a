// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"crypto/tls"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// DefaultNameServer is the address on which 'goddard server' listens by default.
const DefaultNameServer = "127.0.0.1:9876"

// Connection holds what client commands need to connect to a cluster.
type Connection struct {
	Env         environ.Env
	NameServers []string
	Credentials signing.Credentials
	TLSOptions  tlsconfig.Client // from which tls is made
	KeyFile     string           // of the cluster, from the context
	TLS         *tls.Config      // nil: plain
	ErrOut      func() io.Writer // for notifications; nil: none
	Patience    time.Duration    // see admin.Config
	Compress    bool             // Admin asks the servers to compress large responses

	currentTLS   func() *tls.Config // returns TLS with the present content of the CA file
	plainSecrets bool               // the user has turned TLS off, also for secret keys
	verified     bool               // see VerifiedAdmin
	otherUser    bool               // the environment names a user who is not the one of the context
	attempt      *Attempt           // nil unless AddTo was called
	variables    variables

	askedForNamespaces bool // see WarnIfNamespacesOff
}

// AddTo adds --nameserver and --context. See chosenCluster for their precedence and their default.
func (c *Connection) AddTo(cmd *cobra.Command) {
	cmd.Flags().VarP((*AddrList)(&c.NameServers), "nameserver", "n", "name servers, HOST:PORT separated by ; or , (environment: NAMESRV_ADDR)")
	cmd.Flags().Lookup("nameserver").DefValue = DefaultNameServer
	cmd.Flags().String(contextFlag, "", "`name` of the context to use, with only its own addresses, keys and TLS")
	cmd.Flags().SetNormalizeFunc(RocketMQNames)
	c.ErrOut = cmd.ErrOrStderr
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		c.Env = EnvOf(cmd.Context())
		c.attempt = attemptOf(cmd)
		named, err := chosenCluster(cmd)
		if err == nil {
			err = c.Use(named)
		}
		if err == nil {
			err = useNamespace(cmd, named)
		}
		if err != nil {
			c.attempt.beginWork() // A fault in a file or a variable is no invalid argument.
			return err
		}
		if cluster := cmd.Flags().Lookup("cluster"); cluster != nil && !cluster.Changed && named.Cluster != "" {
			err = cluster.Value.Set(named.Cluster)
		}
		if NamespaceOf(cmd) != "" || cmd.Annotations[aboutNamespaces] != "" {
			c.WarnIfNamespacesOff(cmd)
		}
		return err
	}
}

// Admin returns an Admin for the cluster. 0 is the default timeout. Commands that change a broker group need the key of
// the cluster.
func (c *Connection) Admin(timeout time.Duration) (*admin.Conn, error) {
	keyFile, err := c.chooseKeyFile(timeout)
	if err != nil {
		return nil, err
	}
	cfg := admin.Config{Timeout: timeout, Patience: c.Patience, Credentials: c.Credentials}
	if c.ErrOut != nil {
		cfg.Notice = c.notify
	}
	return c.connect(keyFile, c.attempt, cfg)
}

// VerifiedAdmin is like Admin, but never connects in plain text, where anybody could pose as the cluster.
func (c *Connection) VerifiedAdmin(timeout time.Duration) (*admin.Conn, error) {
	verified := *c
	verified.verified = true
	return verified.Admin(timeout)
}

var errUnverified = errors.New("the command cannot verify the servers: set GODDARD_CLUSTER_KEY_FILE, " +
	"or use a context from 'goddard context login'")

// connect completes cfg, and returns a connection that uses the cluster key in a file, which may be "". Its first
// request begins the work of the attempt, which may be nil.
func (c *Connection) connect(keyFile string, attempt *Attempt, cfg admin.Config) (*admin.Conn, error) {
	// If the key is refused, the command continues without it, but never in plain text instead of TLS.
	key, err := clusterkey.Open(clusterkey.Config{File: keyFile, Optional: c.TLS == nil && !c.verified, Dialer: c.Env.Network})
	if c.verified && c.TLS == nil && keyFile == "" {
		err = errUnverified
	}
	if err != nil {
		c.attempt.beginWork()
		return nil, err
	}
	cfg.NameServers = c.NameServers
	cfg.Dial = key.Dial
	cfg.PlainSecrets = c.plainSecrets
	if c.TLS != nil && !key.Shared() {
		cfg.Dial = c.dialTLS()
	}
	if c.Compress {
		cfg.Dial = remoting.AlwaysCompress().Dialer(cfg.Dial)
	}
	cfg.Dial = attempt.beginOnDial(cfg.Dial)
	return admin.New(cfg)
}

// dialTLS returns the function that connects with TLS. A command that runs for long follows the changes of its CA file.
func (c *Connection) dialTLS() tlsconfig.DialFunc {
	return tlsconfig.Following(c.Env.Dial, c.currentTLS)
}

// notify tells the user something that is no error.
func (c *Connection) notify(text string) {
	if c.ErrOut != nil {
		_, _ = render.Fprintln(c.ErrOut(), "goddard: "+text)
	}
}

// AdminAsUser is like Admin, but never uses the cluster key. So the connection has the same rights as Option.
func (c *Connection) AdminAsUser() (*admin.Conn, error) {
	user := *c
	user.KeyFile = ""
	user.variables.ignored = true
	return user.Admin(0)
}

// Option returns the option for clients that connect to the cluster.
func (c *Connection) Option() client.Option {
	option := client.Options(client.NameServers(c.NameServers...), client.SignWith(client.Credentials(c.Credentials)))
	if c.TLS != nil {
		return client.Options(option, client.Dialer(c.dialTLS()))
	}
	if c.Env.Network != nil {
		return client.Options(option, client.Dialer(c.Env.Dial))
	}
	return option
}

// AddrList is a flag with a list of addresses. If it is given again, it replaces the list.
type AddrList []string

func (l *AddrList) String() string { return strings.Join(*l, ";") }

func (l *AddrList) Type() string { return "HOST:PORT" }

func (l *AddrList) Set(text string) error {
	*l = SplitAddrs(text)
	return nil
}

// SplitAddrs splits a list at ; (RocketMQ's separator) and at , (which needs no quotes in a shell).
func SplitAddrs(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ';' || r == ',' || r == ' ' })
}

// RocketMQNames accepts the names of the same flags in RocketMQ's commands.
func RocketMQNames(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	switch name {
	case "namesrvAddr":
		name = "nameserver"
	case "proxyConfigPath":
		name = "proxy-config"
	case "proxyMode":
		name = "proxy-mode"
	case "configFile", "brokerConfigPath":
		name = "config"
	case "printConfigItem":
		name = "print-config"
	}
	return pflag.NormalizedName(name)
}
