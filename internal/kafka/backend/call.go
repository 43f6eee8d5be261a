// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backend

import (
	"errors"
	"hash/fnv"
	"log/slog"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/kafkaname"
	"github.com/goddard-mq/goddard/internal/wire/multiread"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Endpoint holds what all calls of a server share.
type Endpoint struct {
	Cluster *Cluster
	Guard   *auth.Guard // nil if access control is off
	Quotas  *quota.Limiter
	Log     *slog.Logger
	// ClusterName returns the cluster of this server's brokers. The name servers may know further clusters.
	ClusterName func() string
	// Format returns the highest data format whose upgrade is finished.
	Format func() int

	refusals [256]faultlog.Fault // limit the lines in the log, for each error code
}

// MayAssumeRetention reports whether all masters know the attribute reserve.assumed.
func (e *Endpoint) MayAssumeRetention() bool { return e.Format() >= dataformat.V11 }

// Login is what a client has presented to prove who it is. It is checked again for each request, so a key that is
// removed stops working at once.
type Login struct {
	AccessKey, SecretKey string // of SASL PLAIN
	Certified            string // is the user in the client's TLS certificate
}

// Call is one request of a client. Its methods may be called concurrently.
type Call struct {
	*Endpoint
	Request  string // is the name of the request, such as "Kafka Produce"
	ClientID string // is chosen by the client, and need not be unique
	Software string // is the name and version of the client's library, or ""
	Addr     netip.AddrPort
	Login    Login
	Conn     quota.Conn

	// Authenticate sets these fields.
	User      string // is "" if the client is not authenticated
	Namespace string // is the namespace to which the user is confined, or ""
	Actor     activity.Actor
}

// Client returns the number by which the masters know the client. It is the same for all connections that have one client id
// and come from one host.
func (c *Call) Client() multiread.Client {
	h := fnv.New64a()
	_, _ = h.Write(append(c.Addr.Addr().Unmap().AsSlice(), c.ClientID...)) // never fails
	return multiread.Client(h.Sum64())
}

func (c *Call) begin() *auth.Check {
	k := c.Guard.Begin(auth.Caller{Addr: c.Addr}, c.Request)
	k.Presented(c.Login.AccessKey, c.Login.SecretKey)
	k.Certified(c.Login.Certified)
	return k
}

// Authenticate finds the user of the call. It returns an error if access control refuses the client.
func (c *Call) Authenticate() error {
	if c.Guard == nil {
		return nil
	}
	k := c.begin()
	k.Known()
	c.User, c.Namespace = k.User(), k.Confinement()
	c.Actor = k.Actor()
	return k.End()
}

// IsAnonymous reports whether Authenticate would refuse the client. Unlike that method, it logs nothing.
func (c *Call) IsAnonymous() bool {
	if c.Guard == nil {
		return false
	}
	k := c.begin()
	k.Known()
	return !k.Passes()
}

// Need returns an error unless the client may do one of the actions with a topic, a group or the cluster. name is a stored
// name. A refusal goes to the audit log.
func (c *Call) Need(actions auth.Actions, kind auth.Kind, name string) error {
	if c.Guard == nil {
		return nil
	}
	k := c.begin()
	k.Need(actions, kind, []byte(name))
	err := k.End()
	refused, ok := errors.AsType[*protocol.Error](err)
	switch {
	case !ok || errors.Is(err, auth.ErrLoading):
		return err
	case kind == auth.Topic:
		return Refuse(kerr.TopicAuthorizationFailed, "%s", refused.Remark)
	case kind == auth.Group:
		return Refuse(kerr.GroupAuthorizationFailed, "%s", refused.Remark)
	}
	return Refuse(kerr.ClusterAuthorizationFailed, "%s", refused.Remark)
}

// Topic returns the stored name of a topic that the client has named. It returns an error if the name is invalid, or if
// the client may do none of the actions with the topic.
func (c *Call) Topic(name string, actions auth.Actions) (stored string, err error) {
	if stored, err = c.storedName(name, "topic", protocol.MaxTopicLength, kerr.InvalidTopicException); err != nil {
		return "", err
	}
	return stored, c.Need(actions, auth.Topic, stored)
}

// Group is like Topic for a consumer group.
func (c *Call) Group(name string, actions auth.Actions) (stored string, err error) {
	if stored, err = c.storedName(name, "group", protocol.MaxGroupLength, kerr.InvalidGroupID); err != nil {
		return "", err
	}
	return stored, c.Need(actions, auth.Group, stored)
}

func (c *Call) storedName(name, kind string, limit int, invalid *kerr.Error) (string, error) {
	stored := kafkaname.Stored(name)
	if c.Namespace != "" {
		stored = namespace.Full(c.Namespace, stored)
	}
	switch {
	case len(stored) > limit:
		return "", Refuse(invalid, "the %s %.300q has %d characters, and at most %d are allowed: choose a shorter name",
			kind, kafkaname.Shown(stored), len(stored), limit)
	case strings.Contains(name, "|") || protocol.CheckTopic(stored) != nil:
		return "", Refuse(invalid, "the name of the %s %q may have only letters, digits and the characters . _ -", kind, name)
	case name == "." || name == "..": // Kafka refuses these, too.
		return "", Refuse(invalid, "%q is no valid name of a %s", name, kind)
	case isReserved(stored):
		return "", Refuse(invalid, "the %s %q belongs to the servers, and Kafka's clients cannot use it", kind, name)
	}
	return stored, nil
}

// isReserved reports whether a topic or group belongs to the system. Retry and dead-letter topics begin with %.
func isReserved(stored string) bool {
	return strings.HasPrefix(stored, "%") || protocol.IsSystemName(stored) || protocol.IsPredefinedGroup(stored)
}

// Shown returns the name by which the client knows a stored topic or group. ok is false if a list must leave it out,
// because the client may do none of the actions with it.
func (c *Call) Shown(actions auth.Actions, kind auth.Kind, stored string) (name string, ok bool) {
	if isReserved(stored) || !c.Guard.May(auth.Caller{Addr: c.Addr, User: c.User}, actions, kind, stored) {
		return "", false
	}
	return kafkaname.Shown(namespace.Short(c.Namespace, stored)), true
}

// Quota returns the quotas that apply to the client in a topic.
func (c *Call) Quota(topic string) quota.Pass {
	admin := c.User != "" && c.Guard.Unrestricted(auth.Caller{Addr: c.Addr, User: c.User})
	return c.Quotas.For(quota.Client{User: c.User, Conn: c.Conn, Admin: admin}, topic)
}

// Code returns the error code for a response, which is 0 if err is nil. See CodeOf for unavailable. Code logs the
// reason, unless the topic does not exist, or err is one of the plain codes of package kerr.
func (c *Call) Code(err error, unavailable *kerr.Error) int16 {
	if err == nil {
		return 0
	}
	code := CodeOf(err, unavailable)
	if _, isBare := err.(*kerr.Error); !isBare && code != kerr.UnknownTopicOrPartition {
		c.refusals[uint8(code.Code)].Failed(c.Log, slog.LevelWarn, "a request of a Kafka client is refused",
			"request", c.Request, "code", code.Message, "client", c.ClientID, "addr", c.Addr.String(), "err", *Text(err))
	}
	return code.Code
}
