// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/proxy/intake"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// Config holds the settings of a Server.
type Config struct {
	NameServers route.Addresses
	// MaxBodyBytes is the limit of the brokers at the start. The default limit of a request leaves room for two such bodies.
	MaxBodyBytes int32
	// Balancers has the addresses of the load balancers that may send PROXY headers to the endpoint's own port.
	Balancers []netip.Prefix
	Checks    Checks
	Timings   Timings
}

// Checks holds what the endpoint requires of requests, in addition to the limits of the brokers. MaxDelay, BodyBytes and RequestBytes
// are not set if they are 0 or less.
type Checks struct {
	MessageType   bool          `rmq:"enableTopicMessageTypeCheck,fixed"`
	MaxDelay      time.Duration `rmq:"maxDelayTimeMills,ms,fixed"`
	BodyBytes     int32         `rmq:"grpcMaxBodySize,fixed"` // maxMessageSize in rmq-proxy.json
	RequestBytes  int32         `rmq:"grpcMaxInboundMessageSize,fixed"`
	RequestMemory int64         `rmq:"grpcRequestMemoryBytes,fixed"` // of all requests together
}

// Timings holds the intervals and time limits of a Server.
type Timings struct {
	// MinInvisible is the shortest invisible time that a receive may ask for.
	MinInvisible time.Duration `rmq:"minInvisibleTimeMillsForRecv,ms,min=0,max=43200000,fixed"`
	// MinPoll and MaxPoll limit the time for which a receive waits for messages.
	MinPoll time.Duration `rmq:"grpcClientConsumerMinLongPollingTimeoutMillis,ms,min=0,max=50000,fixed"`
	MaxPoll time.Duration `rmq:"grpcClientConsumerMaxLongPollingTimeoutMillis,ms,min=100,max=50000,fixed"`
	// Renewal is the invisible time of a push consumer's message. It is renewed when half of it is left.
	Renewal time.Duration `rmq:"defaultInvisibleTimeMills,ms,min=1000,max=3600000,fixed"`

	Release    time.Duration // after which a message returns that no client has any more
	Stall      time.Duration // after which a receive turns from a broker group that has not answered its pop to the others
	Expiry     time.Duration // of a client that makes no calls
	ErrorPause time.Duration // before a failed receive of a push consumer is answered
	Call       time.Duration // longest call, except telemetry
	Announce   time.Duration // between two checks that brokers know this proxy's clients
}

// DefaultConfig returns the default settings, without name servers.
func DefaultConfig() Config {
	return Config{MaxBodyBytes: defaultLimits.BodyBytes, Checks: Checks{MessageType: true, RequestMemory: 256 << 20}, Timings: Timings{
		MinInvisible: 10 * time.Second, MinPoll: time.Second, MaxPoll: 20 * time.Second, Renewal: time.Minute, Release: time.Second,
		Stall: 300 * time.Millisecond, Expiry: 2 * time.Minute, ErrorPause: time.Second, Call: time.Minute, Announce: 5 * time.Second,
	}}
}

// requestLimits returns the limits of requests. The largest request fits into the memory, encoded and decoded.
func (c *Config) requestLimits(memory *budget.Budget) *intake.Limits {
	size := int(c.Checks.RequestBytes)
	if size <= 0 {
		size = max(minRequestBytes, 2*int(max(c.MaxBodyBytes, c.Checks.BodyBytes)))
	}
	return &intake.Limits{RequestBytes: size, TotalBytes: max(c.Checks.RequestMemory, 4*int64(size)), WaitingBytes: memory.Capacity() / 4}
}

// Deps holds the dependencies of a Server. All are optional.
type Deps struct {
	Now     func() time.Time // the time of day; nil: time.Now
	Logger  *slog.Logger
	Memory  *budget.Budget        // nil: no limit
	Metrics prometheus.Registerer // nil: none
	Guard   *auth.Guard           // nil: access control is off
	// Local returns the master of a broker group if it is in this process, otherwise nil.
	Local func(name string) Broker
	// LocalLimits returns the current limits of the brokers in this process, and false if there is no broker.
	LocalLimits func() (MessageLimits, bool)
	// LocalNamespaces returns the mode of the brokers in this process, or namespace.Unknown if there is no broker.
	LocalNamespaces func() namespace.Mode
	// NameServers returns the current addresses of the name servers, in place of Config.NameServers.
	NameServers func() []string
	// OwnNameServer returns the address that the name server of this process has in NameServers, or "". That name server
	// is asked first. Another one may be on a server that hangs, which would delay the news of a new master.
	OwnNameServer func() string
	Quotas        *quota.Limiter // nil: none
	// TLS has the certificate, and decides which connections are accepted. nil: all, and a certificate is generated.
	TLS *tlsconfig.Endpoint
	// StoreHost returns the store host of the messages for a connection that has arrived at the address local. If the
	// function is nil or its result is invalid, messages keep the address of their broker.
	StoreHost func(local netip.AddrPort) netip.AddrPort
	// Dial connects to a broker or a name server.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Limits of the protocol, as in RocketMQ's proxy.
const (
	maxUserProperties = 128
	maxPropertyBytes  = 16 << 10  // of user properties, tag and keys together
	maxMessageGroup   = 64        // bytes, exclusive
	maxRecovery       = time.Hour // until the first check of a transaction
	maxInvisible      = 12 * time.Hour
	maxRenewal        = 3 * time.Hour // after its delivery, a handle is no longer renewed
)

// Limits that protect the server.
const (
	minRequestBytes   = 32 << 20 // limit of one request, unless bodies may be larger than half of it
	maxHealthBytes    = 1 << 10  // of a request to the health service
	maxHeaderBytes    = 16 << 10
	maxStreams        = 4096    // calls in progress on one connection
	maxCalls          = 200_000 // calls in progress, without telemetry
	maxSessions       = 100_000
	maxClientID       = 1 << 10 // bytes
	maxEntries        = 1024    // messages in one send, handles in one ack, topics of one client
	maxAttemptID      = 128     // bytes
	maxLiteTopics     = 100_000 // in one request
	maxSettingsBytes  = 256 << 10
	maxRenewedHandles = 100_000 // of one client
)

// brokerTimeout limits a request to a broker that does not wait for messages, including the wait for a new master.
const brokerTimeout = 5 * time.Second
