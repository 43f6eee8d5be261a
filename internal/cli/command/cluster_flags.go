// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ClusterFlags holds the flags of commands that query or change a cluster.
type ClusterFlags struct {
	Connection
	Target  admin.Target
	Timeout time.Duration
	Output  render.Format
}

func (f *ClusterFlags) AddTo(cmd *cobra.Command) { f.AddWith(cmd, "text", "json") }

// AddWith is addTo with other output formats.
func (f *ClusterFlags) AddWith(cmd *cobra.Command, formats ...string) {
	f.AddWithoutBroker(cmd, formats...)
	cmd.Flags().StringVarP(&f.Target.Broker, "broker", "b", "", "only the broker with this name or HOST:PORT")
}

// AddWithoutBroker is addWith for commands that apply to whole clusters.
func (f *ClusterFlags) AddWithoutBroker(cmd *cobra.Command, formats ...string) {
	f.Connection.AddTo(cmd)
	cmd.Flags().StringVarP(&f.Target.Cluster, "cluster", "c", "",
		"name of the cluster; required if the name servers know several clusters")
	cmd.Flags().DurationVar(&f.Timeout, "timeout", 5*time.Second, "maximum time to wait for the response of a server")
	f.Output.AddTo(cmd, formats...)
}

// Open returns an Admin for the cluster. The caller must call done.
func (f *ClusterFlags) Open() (*admin.Conn, func(), error) {
	a, err := f.Admin(f.Timeout)
	if err != nil {
		return nil, nil, fmt.Errorf("--nameserver: %w", err)
	}
	return a, func() { _ = a.Close() }, nil
}

// Explain adds the remedy to errors that a user can fix.
func (c *Connection) Explain(err error) error {
	if clusterkey.IsMismatch(err) {
		return fmt.Errorf("%w: check that the addresses are those of name servers (port 9876 by default), and that %s is their key",
			err, cmp.Or(c.keyFileVariable(), c.KeyFile))
	}
	if remedy := c.addressRemedy(err); remedy != "" {
		return fmt.Errorf("%w: %s", err, remedy)
	}
	missing, _ := errors.AsType[*admin.MissingError](err)
	noTopic := errors.Is(err, admin.ErrNoTopic) || client.CodeOf(err) == client.CodeNoRoute || client.CodeOf(err) == client.CodeTopicNotExist
	if noTopic && (missing == nil || missing.Elsewhere == "") {
		if outage := c.missingMasters(); outage != "" {
			return fmt.Errorf("%w, as far as the name server knows. But %s: start the servers that are down", err, outage)
		}
	}
	if missing != nil && missing.Elsewhere == "" {
		if reason := whyNoGroupTopic(missing.Name); noTopic && reason != "" {
			return fmt.Errorf("%w: %s", err, reason)
		}
		if names := c.similarTo(missing); len(names) > 0 && !slices.Contains(names, missing.Name) { // it may exist by now
			return fmt.Errorf("%w: did you mean %s?", err, strings.Join(names, " or "))
		}
	}
	switch {
	case err == nil:
		return nil
	case c.variables.ignored && c.tlsRemedy(err) != "":
		return fmt.Errorf("%w: %s. With --context, use the flags of 'goddard context set' instead of variables",
			err, c.tlsRemedy(err))
	case c.variables.ignored && errors.Is(err, protocol.ErrUnsigned):
		return fmt.Errorf("%w: the context has no keys, and --context ignores %s: add keys with "+
			"'goddard context set', or choose the context with %s", err, AccessKeyVariable, ContextVariable)
	case c.tlsRemedy(err) != "":
		return fmt.Errorf("%w: %s", err, c.tlsRemedy(err))
	case missing != nil && missing.Elsewhere != "", errors.Is(err, client.ErrNotWritable):
		return err
	case c.Credentials.AccessKey == "" && errors.Is(err, protocol.ErrUnsigned):
		return fmt.Errorf("%w The brokers have access control, and the request was not signed: "+
			"set %s and %s, or use a context, which -n turns off (see 'goddard context --help')", err, AccessKeyVariable, SecretKeyVariable)
	case errors.Is(err, signing.ErrIncomplete):
		return fmt.Errorf("%w: set both %s and %s, or both keys in the context", signing.ErrIncomplete,
			AccessKeyVariable, SecretKeyVariable)
	case errors.Is(err, auth.ErrConfined): // the remedies below would end the confinement
		return fmt.Errorf("%w %s", err, confinedRemedy(err))
	case errors.Is(err, protocol.ErrNeedsAdmin):
		return fmt.Errorf("%w An administrator can give it with 'goddard user update --role admin'", err)
	case errors.Is(err, protocol.NoRightTo("Group:"+protocol.GroupTools)):
		return fmt.Errorf("%w This command reads as the group %s. An administrator can give the right with "+
			"'goddard acl grant %s --resource Group:%[2]s --action Sub'", err, protocol.GroupTools, c.Credentials.AccessKey)
	case errors.Is(err, protocol.ErrNoRight):
		return fmt.Errorf("%w An administrator can give the right with 'goddard acl grant'", err)
	case c.Credentials.AccessKey != "" && errors.Is(err, protocol.UnknownUser(c.Credentials.AccessKey)):
		return fmt.Errorf("%w The access key is the name of a user: correct %s, or the key in the context", err, AccessKeyVariable)
	case errors.Is(err, protocol.ErrBadSignature):
		return fmt.Errorf("%w The secret key is wrong or has been replaced: correct %s, or the key in the context", err, SecretKeyVariable)
	case errors.Is(err, protocol.ErrNoPropertyFilter):
		return fmt.Errorf("%w: set enablePropertyFilter=true on the broker", err)
	case errors.Is(err, protocol.ErrDelayTooLong):
		return fmt.Errorf("%w: choose an earlier time, or raise timerMaxDelaySec on the broker", err)
	case noTopic && errors.As(err, new(removalError)):
		return fmt.Errorf("%w: list the existing ones with 'goddard topic list'", err)
	case noTopic:
		return fmt.Errorf("%w: create it with 'goddard topic create', or list the existing ones with 'goddard topic list'", err)
	case errors.Is(err, groupadmin.ErrNoGroup):
		return fmt.Errorf("%w: see 'goddard group list --all'", err)
	case isNoNameServer(err):
		return fmt.Errorf("no name server answers at %s (%w): start it, or correct the address (-n, NAMESRV_ADDR)",
			strings.Join(c.NameServers, ", "), Cause(err))
	}
	return err
}

// whyNoGroupTopic explains why a dead-letter or retry topic is missing. Brokers create these topics on demand. The
// result is "" for other topics.
func whyNoGroupTopic(topic string) string {
	const orNoGroup = ", or is not in 'goddard group list --all'"
	if group, ok := strings.CutPrefix(topic, protocol.DeadLetterPrefix); ok {
		return "group " + group + " has no dead letters" + orNoGroup
	}
	if protocol.IsRetryTopic(topic) { // for POP, the name holds more than the group
		return "the group has no retries in this topic" + orNoGroup
	}
	return ""
}

// Explain also names the remedy for a server that needs longer than --timeout.
func (f *ClusterFlags) Explain(err error) error {
	_, unsent := errors.AsType[*remoting.ConnectError](err)
	if errors.Is(err, context.DeadlineExceeded) && !unsent && !isNoNameServer(err) && f.tlsRemedy(err) == "" {
		return fmt.Errorf("%w: the server may still execute the request; --timeout gives it more time", err)
	}
	return f.Connection.Explain(err)
}

// missingMasters describes which brokers have no master now. Name servers know only the topics of masters. It returns "" if all have one, or if
// that is not known.
func (c *Connection) missingMasters() string {
	quiet := *c
	quiet.ErrOut = nil
	a, err := quiet.Admin(similarTimeout)
	if err != nil {
		return ""
	}
	defer func() { _ = a.Close() }()
	ctx, cancel := context.WithTimeout(context.Background(), similarTimeout)
	defer cancel()
	info, err := a.Clusters(ctx)
	if err != nil {
		return ""
	}
	if len(info.BrokerAddrTable) == 0 {
		return "no broker is registered"
	}
	if absent := a.Absent(admin.AllClusters); len(absent) > 0 {
		return "no broker of " + absent[0] + " runs"
	}
	for _, name := range slices.Sorted(maps.Keys(info.BrokerAddrTable)) {
		if b := info.BrokerAddrTable[name]; b != nil && b.Master() == "" {
			return name + " has no master"
		}
	}
	return ""
}

// isNoNameServer reports whether no name server responded.
func isNoNameServer(err error) bool {
	return client.CodeOf(err) == client.CodeNoNameServer || errors.Is(err, route.ErrNoNameServer)
}

// Cause returns the innermost cause of an error. If there are several, it follows the first.
func Cause(err error) error {
	for {
		var inner error
		switch e := err.(type) {
		case interface{ Unwrap() error }:
			inner = e.Unwrap()
		case interface{ Unwrap() []error }:
			for _, one := range e.Unwrap() {
				if one != nil && one != route.ErrNoNameServer {
					inner = one
					break
				}
			}
		}
		if inner == nil {
			return err
		}
		err = inner
	}
}

// AddForSite is addTo for the commands of a cut-over, which apply to everything behind the name servers.
func (f *ClusterFlags) AddForSite(cmd *cobra.Command, clientNameServers *[]string) {
	f.Connection.AddTo(cmd)
	cmd.Flags().DurationVar(&f.Timeout, "timeout", 5*time.Second, "maximum time to wait for the response of a server")
	cmd.Flags().Var((*AddrList)(clientNameServers), "client-nameservers", "each name server that clients use, separated by ; or , (default: all of the source)")
	f.Output.AddTo(cmd, "text", "json")
}

// AddForControllers adds the flags of a command that is addressed to the controllers.
func (f *ClusterFlags) AddForControllers(cmd *cobra.Command) {
	f.Connection.AddTo(cmd)
	cmd.Flags().DurationVar(&f.Timeout, "timeout", 5*time.Second, "maximum time to wait for the response of a server")
	f.Output.AddTo(cmd, "text", "json")
}
