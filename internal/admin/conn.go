// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/routing/tunnel"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config is the configuration of a Conn.
type Config struct {
	// NameServers of the cluster, in any form that route.ParseAddresses reads.
	NameServers []string
	// Timeout of one request to one server. 0 means 5 s.
	Timeout time.Duration
	// Patience is the time without a response after which a server is checked with another request. If it does not respond to this one
	// in the same time, all requests to it fail at once until it does. 0: each request waits until its timeout.
	Patience time.Duration
	Logger   *slog.Logger // nil: discards
	TLS      *tls.Config  // nil: plain
	// Dial connects to a server; nil: TCP. For a request that carries secrets, its context has confidential.Require.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// PlainSecrets sends the requests that carry secrets like all others, for servers that accept no TLS.
	PlainSecrets bool
	// Credentials sign all requests. The zero value sends no signatures.
	Credentials signing.Credentials
	// CurrentCredentials, if set, replaces Credentials. It is called for each request.
	CurrentCredentials func() signing.Credentials
	// Notice is called with what the user should know although it is no error: that a change waits for a broker group to get a
	// master, that a slave is asked instead, that no broker of a group runs, or that a name server does not respond. It may be nil.
	Notice func(text string)
	// Server selects the addresses at which servers reach brokers, see route.AsServer.
	Server bool
}

const defaultTimeout = 5 * time.Second

// Conn is a connection to the servers of a cluster. It is safe for concurrent use.
type Conn struct {
	timeout  time.Duration
	patience time.Duration
	conns    signedConns
	servers  *route.NameServers
	live     liveness
	detours  *detours
	notice   func(text string)
	shared   atomic.Bool               // the last name server that returned the brokers has shared metadata
	absent   vsync.Pointer[url.Values] // its protocol.AbsentField
	told     vsync.Map                 // addresses of the slaves, and names of the absent groups, about which the user has been told

	// topicGroups is the protocol.TopicGroupsField of that name server, or 0.
	topicGroups atomic.Int64
}

// signedConns signs the requests that it sends.
type signedConns struct {
	*tunnel.Client
	credentials func() signing.Credentials
	secret      *remoting.Client // sends the requests that carry secrets; nil: Client does
	// calling is locked for reading during each call. Nobody waits to lock it for writing.
	calling *sync.RWMutex
}

// Call sends a request to a server and waits for the response. Brokers of RocketMQ 4 leave a field of key queries out of the signature,
// and later ones do not, so such a query may be sent twice.
func (c signedConns) Call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	c.calling.RLock()
	defer c.calling.RUnlock()
	req = withConsent(ctx, attributed(ctx, req))
	keys := c.credentials()
	if c.secret != nil && carriesSecrets(ctx, req) {
		return c.secret.Call(ctx, addr, keys.Sign(req))
	}
	resp, err := c.Client.Call(ctx, addr, keys.Sign(req))
	if err == nil && req.Code == protocol.QueryMessage && protocol.ErrBadSignatureV4.In(resp.Remark) {
		return c.Client.Call(ctx, addr, keys.SignExcept(req, protocol.UniqueKeyQuery))
	}
	return resp, err
}

// New returns a Conn. It connects to no server yet. An invalid address is an error.
func New(cfg Config) (*Conn, error) {
	addrs, err := route.ParseAddresses(cfg.NameServers...)
	if err != nil {
		return nil, err
	}
	wire := remoting.DefaultConfig()
	wire.Language = remoting.LanguageGo
	wire.TLS = cfg.TLS
	wire.Logger = cfg.Logger
	detours := new(detours)
	cfg.Dial = detours.around(cfg.Dial)
	a := &Conn{detours: detours, timeout: cfg.Timeout, patience: cfg.Patience,
		live: liveness{servers: map[string]*serverState{}}, notice: cfg.Notice}
	if cfg.CurrentCredentials == nil {
		cfg.CurrentCredentials = func() signing.Credentials { return cfg.Credentials }
	}
	a.conns.Client = tunnel.NewClient(cfg.Dial, wire, func(addr string) bool { return a.servers.Has(addr) })
	a.conns.credentials = cfg.CurrentCredentials
	a.conns.calling = new(sync.RWMutex)
	if cfg.TLS == nil && !cfg.PlainSecrets {
		a.conns.secret = newSecretClient(a.conns.Client, wire)
	}
	if a.timeout <= 0 {
		a.timeout = defaultTimeout
	}
	perServer := a.timeout
	if a.patience > 0 {
		perServer = min(2*a.patience, a.timeout) // another name server is asked after this time
	}
	var caller route.Caller = a.conns
	if cfg.Server {
		caller = route.AsServer(caller)
	}
	a.servers = route.NewNameServers(addrs, lookupCaller{caller, lookupKey{a}}, perServer)
	return a, nil
}

// SetNameServers replaces the name servers by addresses in the form HOST:PORT.
func (a *Conn) SetNameServers(addrs []string) { a.servers.SetAddresses(addrs) }

// Disconnect closes the connections, unless a call is in progress. Later calls connect again.
func (a *Conn) Disconnect() {
	if !a.conns.calling.TryLock() {
		return
	}
	defer a.conns.calling.Unlock()
	for addr, conn := range a.conns.All() {
		a.conns.Retire(addr, conn)
	}
}

// Close closes the connections. Calls that wait for a response fail.
func (a *Conn) Close() error {
	var err error
	if a.conns.secret != nil {
		err = a.conns.secret.Close()
	}
	return errors.Join(err, a.conns.Close())
}

// Ask sends a request to one server. Any response but SUCCESS is a *protocol.Error.
func (a *Conn) Ask(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	return SuccessOf(a.Call(ctx, addr, req))
}

// AskNameServer sends a request to the first name server that responds.
func (a *Conn) AskNameServer(ctx context.Context, req *remoting.Command) (*remoting.Command, error) {
	resp, err := SuccessOf(a.servers.Call(ctx, req))
	if err == nil {
		a.noteMapped(req, resp)
	}
	return resp, err
}

// SuccessOf turns any response but SUCCESS into a *protocol.Error.
func SuccessOf(resp *remoting.Command, err error) (*remoting.Command, error) {
	if err != nil {
		return nil, err
	}
	if err := response.Error(resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// Read decodes the body of a response.
func Read[T any](resp *remoting.Command, what string) (*T, error) {
	body := new(T)
	if err := javajson.Unmarshal(resp.Body, body); err != nil {
		return nil, fmt.Errorf("read %s: %w", what, err)
	}
	return body, nil
}

// Fetch sends a request to one server like [Conn.Ask], and decodes the body of the response like [Read].
func Fetch[T any](ctx context.Context, a *Conn, addr string, req *remoting.Command, what string) (*T, error) {
	resp, err := a.Ask(ctx, addr, req)
	if err != nil {
		return nil, err
	}
	return Read[T](resp, what)
}

// IsCode reports whether err is a response with a code. A timeout is none, although protocol.CodeOf returns SystemError for it.
func IsCode(err error, code int32) bool {
	response, ok := errors.AsType[*protocol.Error](err)
	return ok && response.Code == code
}

const (
	tierPatience = 10 * time.Second // for which a request is repeated while the broker fetches messages from the tiered store
	tierPause    = 100 * time.Millisecond
)

// Call sends a request to a broker. It repeats the request while the broker waits for a slow tiered store.
func (a *Conn) Call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	for began := time.Now(); ; {
		resp, err := a.callOnce(ctx, addr, req)
		if err != nil || resp.Code != protocol.SystemError || !protocol.ErrTierFetching.In(resp.Remark) || time.Since(began) > tierPatience {
			return resp, err
		}
		if !sleep.For(ctx, tierPause) {
			return resp, nil
		}
	}
}

// CallUntilDone sends a request for which only ctx limits the wait.
func (a *Conn) CallUntilDone(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	return a.conns.Call(ctx, addr, req)
}

// Connect returns the connection to a server, for callers that must know whether a request was sent. They sign it with Sign.
func (a *Conn) Connect(ctx context.Context, addr string) (*remoting.Conn, error) {
	return a.conns.Conn(ctx, addr)
}

// Sign returns a request with the signature of Config.Credentials.
func (a *Conn) Sign(req *remoting.Command) *remoting.Command {
	keys := a.conns.credentials()
	return keys.Sign(req)
}

// Timeout returns the timeout of one request.
func (a *Conn) Timeout() time.Duration { return a.timeout }
