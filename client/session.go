// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxParallelCalls is the number of brokers, topics or queues that one operation works on at the same time.
const maxParallelCalls = 16

// session is the connection of one client to a cluster. It owns the network connections, the cached routes and the
// heartbeats. It corresponds to RocketMQ's class MQClientInstance, except that each producer or consumer has its own
// session.
type session struct {
	cfg        clusterConfig
	id         string // client id
	conns      *remoting.Client
	names      *route.NameServers
	routes     *route.Cache
	roles      roles
	allMasters vsync.Pointer[[]string] // addresses of all masters; set only if roles.allBrokers is true

	ctx    context.Context // canceled by close, to stop the background goroutines
	cancel context.CancelFunc
	work   sync.WaitGroup

	stopHeartbeats func() // ends heartbeatLoop and waits for it

	heartbeatNow chan struct{} // requests a heartbeat
	formerMaster chan string   // tells leaveFormerMasters the address of a broker that is no longer the master
	lastConnIDs  vsync.Map     // maps each address to the id of the last connection that was used for it
	refreshes    limiter       // limits how often the route of each topic is refreshed
	warnings     limiter       // limits how often a warning about each server is logged

	refusal       vsync.Pointer[Error]     // why a broker has refused the last heartbeat of a consumer, or nil
	refusalLogged vsync.Pointer[time.Time] // when logRefusal has last logged an error

	checkingSilentConn atomic.Bool // whether a goroutine of checkSilentConn is running

	// routeChanges counts the changes of routes. routeChangesAtHeartbeat is that count at the start of the last
	// heartbeat. If the two differ, a route may list a broker that does not know this client yet.
	routeChanges, routeChangesAtHeartbeat atomic.Int64
}

// roles describes what kind of client a session belongs to.
type roles struct {
	producer string // producer group, "" for none
	// consumers is a function that returns the consumer groups and subscriptions for a heartbeat. The function is nil
	// if the client is not a consumer. If it is set, the session sends heartbeats to slaves as well as to masters.
	consumers func() []protocol.ConsumerData
	group     string // consumer group to unregister from, "" for none
	// allBrokers makes the session send heartbeats to all masters of the cluster, not only to those of the topics in
	// use. Transactional producers set it, so that any broker can ask them for the outcome of a transaction.
	allBrokers bool
	// handler serves the requests that brokers send to this client, such as transaction checks. It may be nil.
	handler remoting.Handler
	// changed is called for each route that is new or has changed. Optional.
	changed func(*route.Route)

	headers remoting.Serializer // format of the headers of requests
}

// unregisterTimeout limits how long a closing client waits for a broker to answer UNREGISTER_CLIENT. It can be short,
// because a broker removes the client anyway when its heartbeats stop.
const unregisterTimeout = time.Second

func newSession(cfg clusterConfig, r roles) (*session, error) {
	addrs, err := route.ParseAddresses(cfg.nameServers...)
	if err != nil {
		return nil, err
	}
	rc := remoting.DefaultConfig()
	rc.Language = remoting.LanguageGo
	rc.Serializer = r.headers
	rc.TLS = cfg.tls
	rc.Logger = cfg.logger
	s := &session{cfg: cfg, id: cfg.clientID(), roles: r, heartbeatNow: make(chan struct{}, 1), formerMaster: make(chan string, 1)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	rc.Silent = s.checkSilentConn
	if r.producer == "" {
		// If a broker sends nothing for SilentAfter while requests wait, the client checks whether the broker hangs.
		// Consumers and readers use a longer time than producers, because silence is normal during long polling.
		rc.SilentAfter = consumerSilentAfter
	}
	s.conns = remoting.NewClient(r.handler, cfg.dialer(), rc)
	s.names = route.NewNameServers(addrs, nameServerCaller{s}, cfg.callTimeout)
	s.routes = route.NewCache(route.Config{
		Refresh: cfg.routeRefresh, Logger: cfg.logger, Changed: s.routeChanged,
	}, s.names)
	if r.allBrokers {
		s.requestHeartbeat()
	}
	s.work.Go(func() { _ = s.routes.Run(s.ctx) })
	heartbeats, cancel := context.WithCancel(s.ctx)
	var loop sync.WaitGroup
	loop.Go(func() { s.heartbeatLoop(heartbeats) })
	s.stopHeartbeats = func() {
		cancel()
		loop.Wait()
	}
	if cfg.dial == nil {
		s.work.Go(s.followDNS)
	}
	s.work.Go(s.leaveFormerMasters)
	return s, nil
}

// dialer returns the function with which the application wants connections to be opened, or nil if it has not set the
// option Dialer. If the option TLS is set too, the returned function also performs the TLS handshake.
func (c *clusterConfig) dialer() func(ctx context.Context, addr string) (net.Conn, error) {
	if c.dial == nil {
		return nil
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		plain, err := c.dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		if c.tls == nil {
			return confidential.Protect(ctx, plain)
		}
		own := c.tls.Clone()
		if own.ServerName == "" {
			own.ServerName, _, _ = net.SplitHostPort(addr)
		}
		conn := tls.Client(plain, own)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = plain.Close()
			return nil, err
		}
		return conn, nil
	}
}

// nameServerCaller lets package route send its requests to name servers over the connections of a session.
type nameServerCaller struct{ s *session }

func (c nameServerCaller) Call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	return c.s.roundTrip(ctx, time.Time{}, addr, req)
}

func (s *session) routeChanged(r *route.Route) {
	s.routeChanges.Add(1)
	s.requestHeartbeat()
	if s.roles.changed != nil {
		s.roles.changed(r)
	}
}

// close unregisters the client, closes the connections and waits for all goroutines.
func (s *session) close() {
	// Stop the heartbeats first, because a later heartbeat would register the client again.
	s.stopHeartbeats()
	s.unregister()
	s.cancel()
	_ = s.conns.Close()
	s.work.Wait()
}

// call sends a request to a broker and waits for the response. SUCCESS and the response codes in alsoOK count as
// success. Any other code is returned as an error.
func (s *session) call(ctx context.Context, op, addr string, req *remoting.Command, alsoOK ...int32) (*remoting.Command, error) {
	return s.callUntil(ctx, time.Time{}, op, addr, req, alsoOK...)
}

// callWithTimeout works like session.call, but gives up after the time set by the option CallTimeout.
func (s *session) callWithTimeout(ctx context.Context, op, addr string, req *remoting.Command, alsoOK ...int32) (*remoting.Command, error) {
	return s.callUntil(ctx, time.Now().Add(s.cfg.callTimeout), op, addr, req, alsoOK...)
}

func (s *session) callUntil(
	ctx context.Context, deadline time.Time, op, addr string, req *remoting.Command, alsoOK ...int32,
) (*remoting.Command, error) {
	if addr == "" {
		return nil, &Error{Code: CodeNoBroker, Op: op}
	}
	resp, err := s.roundTrip(ctx, deadline, addr, req)
	if err != nil {
		return nil, s.failure(op, addr, err)
	}
	if resp.Code == protocol.Success {
		return resp, nil
	}
	if slices.Contains(alsoOK, resp.Code) {
		return resp, nil
	}
	return nil, responseError(op, addr, resp)
}

func responseError(op, addr string, resp *remoting.Command) *Error {
	return &Error{Code: Code(resp.Code), Op: op, Addr: addr, Remark: resp.Remark}
}

func (s *session) failure(op, addr string, err error) *Error {
	if s.ctx.Err() != nil {
		err = ErrClosed
	}
	return wrap(op, addr, err)
}

// routeError returns the error of a failed route request.
func (s *session) routeError(op string, err error) *Error {
	if protocol.CodeOf(err) == protocol.TopicNotExist {
		return &Error{Code: CodeNoRoute, Op: op, Err: errors.New("the topic does not exist, or none of its brokers is running")}
	}
	return s.failure(op, "", err)
}

// suspectAfter is how long a request must wait without a response before its connection may be treated as broken. A
// timeout after a shorter wait can happen on a healthy connection too.
//
// If a request times out after at least this long, and no data at all has arrived since it was sent, the client stops
// using the connection.
const suspectAfter = 100 * time.Millisecond

// roundTrip sends a request and returns the response, whatever its code. It blocks until the response arrives, ctx ends
// or the deadline passes. The zero time is no deadline.
//
// It repeats the request once if the connection could not send it, or if the server is shutting down (GO_AWAY).
func (s *session) roundTrip(ctx context.Context, deadline time.Time, addr string, req *remoting.Command) (*remoting.Command, error) {
	return s.finishTrip(ctx, deadline, trip{addr: addr}, req)
}

// trip holds the state of one round trip to a server: the connection on which the request was sent, and the response or
// the error.
type trip struct {
	addr     string
	conn     *remoting.Conn // nil: the request has not been sent yet
	begin    time.Time
	received uint64 // bytes that conn had received before the request; used to detect a silent connection
	resp     *remoting.Command
	err      error
}

// finishTrip works like session.roundTrip, but can continue a round trip that the caller has begun. If t.conn is set,
// the caller has already sent req, and finishTrip continues with the response or the error in t.
func (s *session) finishTrip(ctx context.Context, deadline time.Time, t trip, req *remoting.Command) (*remoting.Command, error) {
	for again := true; ; again, t.conn = false, nil {
		if t.conn == nil {
			if t.conn, t.err = s.conn(ctx, deadline, t.addr); t.err != nil {
				return nil, t.err
			}
			t.begin, t.received = time.Now(), t.conn.Received()
			t.resp, t.err = t.conn.CallUntil(ctx, deadline, s.cfg.credentials.sign(req))
		}
		if again && errors.Is(t.err, remoting.ErrNotSent) {
			continue // nothing was sent, for example because the connection has just closed, so a retry is safe
		}
		if again && t.err == nil && t.resp.Code == protocol.GoAway {
			// The server is shutting down. Repeat the request on a new connection, because another process may have
			// taken over the address.
			s.conns.Retire(t.addr, t.conn)
			continue
		}
		if errors.Is(t.err, context.DeadlineExceeded) && time.Since(t.begin) >= suspectAfter && t.conn.Received() == t.received {
			// The request has timed out, and the connection has received nothing in that time. The server may be gone,
			// so later requests use a new connection. Requests that already wait on the old one can still finish.
			t.conn.DiscardUnsentOnClose()
			s.conns.Retire(t.addr, t.conn)
		}
		if t.err == nil {
			s.noteForwarded(t.addr, t.resp)
		}
		return t.resp, t.err
	}
}

// noteForwarded triggers a route refresh if resp shows that the broker at addr has forwarded the request to its master.
// The client should send its requests to that master directly. noteForwarded does not block.
func (s *session) noteForwarded(addr string, resp *remoting.Command) {
	if resp.Fields.Text(protocol.FieldForwarded) != "" {
		select {
		case s.formerMaster <- addr:
		default:
		}
	}
}

// conn returns the connection to addr. If there is none yet, it connects, and blocks until that has succeeded or
// failed.
func (s *session) conn(ctx context.Context, deadline time.Time, addr string) (*remoting.Conn, error) {
	if conn := s.conns.Current(addr); conn != nil {
		s.noteConnection(addr, conn)
		return conn, nil
	}
	if !deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	conn, err := s.conns.Conn(ctx, addr)
	if err == nil {
		s.noteConnection(addr, conn)
	}
	if err != nil {
		return nil, dialFailure{err, ctx.Err() != nil}
	}
	return conn, nil
}

// dialFailure is the error of a connection that could not be opened. The request was not sent.
type dialFailure struct {
	error
	expired bool // whether the caller's context ended while the client was connecting
}

// Unwrap returns the cause.
func (f dialFailure) Unwrap() error { return f.error }

// newBrokerRequest returns a request that contains the broker's name. Proxies use the name to find
// the broker; brokers ignore it.
func newBrokerRequest(code int32, broker string, h header.Encoder) *remoting.Command {
	req := &remoting.Command{Code: code, Header: h}
	if broker != "" {
		req.Fields.Add("bname", broker)
	}
	return req
}

// limiterGap limits how often the client logs the same warning, or refreshes the same route, because of failures. For
// example, if requests for a topic keep failing, these failures trigger a route refresh at most once in this time.
const limiterGap = time.Second

// limiter limits the rate of an action that follows a failure, such as logging a warning or refreshing a route. Each
// key, such as a topic or an address, has its own limit.
type limiter struct {
	mu sync.Mutex
	at map[string]time.Time
}

// due reports whether the caller may perform the rate-limited action for the given key now. For each key, it returns
// true at most once in the interval limiterGap.
func (l *limiter) due(key string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.at[key]) < limiterGap {
		return false
	}
	if l.at == nil {
		l.at = map[string]time.Time{}
	}
	l.at[key] = now
	return true
}

// logFailure logs a warning for a failed request that will be repeated.
//
// Some failures hit all queues of a server at once, and would flood the log:
//   - The server is unreachable, or has lost contact with the rest of its cluster.
//   - The server does not know the client yet.
//   - The server no longer has the topic.
//
// Of these failures, only one a second for each server is logged as a warning. The repeats are logged at the debug
// level.
func (s *session) logFailure(text string, err error, args ...any) {
	level := slog.LevelWarn
	switch e := wrap("", "", err); e.Code {
	case CodeConnect, CodeTimeout, CodeNoBroker, CodeNotAvailable, CodeTopicNotExist, Code(protocol.SubscriptionNotExist):
		if !s.warnings.due(e.Addr, time.Now()) {
			level = slog.LevelDebug
		}
	}
	s.cfg.logger.Log(s.ctx, level, text, append(args, "err", err)...)
}

// refreshSoon refreshes the route of a topic in the background, at most once a second for each topic. Callers use it
// after a request to a broker has failed, because the cached route may be outdated. It must not be called concurrently
// with session.close.
func (s *session) refreshSoon(topic string) {
	if s.refreshes.due(topic, time.Now()) {
		s.work.Go(func() {
			ctx, cancel := context.WithTimeout(s.ctx, s.cfg.callTimeout)
			defer cancel()
			_, _ = s.routes.Refresh(ctx, topic) // after an error the cached route stays in use
		})
	}
}

const (
	// consumerSilentAfter is how long a consumer or reader waits without any response from a broker before it checks
	// whether the broker hangs. The check is a heartbeat, which the broker must answer within probeTimeout.
	consumerSilentAfter = 5 * time.Second
	probeTimeout        = time.Second
)

// checkSilentConn frees requests that are stuck at a former master. It is called when requests are waiting on a
// connection, but no data has arrived for a while.
//
// If the broker does not respond and is no longer a master, checkSilentConn closes the connection. The requests can
// then go to the new master without waiting for their timeouts. The check runs in the background.
func (s *session) checkSilentConn(silent *remoting.Conn) {
	if !s.checkingSilentConn.CompareAndSwap(false, true) {
		return
	}
	received := silent.Received()
	s.work.Go(func() {
		defer s.checkingSilentConn.Store(false)
		for addr, conn := range s.conns.All() {
			if conn != silent {
				continue
			}
			// The silent connection leads to addr. If addr is a broker (not a name server), decide whether it hangs:
			//   - A producer assumes at once that it does.
			//   - A consumer or reader sends a heartbeat, and assumes a hang only if that gets no response. Silence
			//     alone proves nothing, because a healthy broker also sends nothing while pulls wait for messages.
			if !s.names.Has(addr) && (s.roles.producer != "" || !s.responds(conn)) {
				s.closeUnlessMaster(addr, conn, received)
			}
			return
		}
		// The client no longer uses this connection for new requests, for example because a call on it has timed out.
		//   - A consumer or reader closes it now, to end the pulls that may still be waiting on it.
		//   - A producer has no pulls. Its connection closes by itself when the last send on it has got a response or
		//     has timed out.
		if s.roles.producer == "" {
			_ = silent.Close()
		}
	})
}

// leaveFormerMasters moves the client's requests from a former master to the new one. It runs until the session is
// closed.
//
// A former master forwards requests to the new master, and marks its responses as forwarded. When such a response
// arrives, leaveFormerMasters refreshes the routes that still list that broker as master.
//
// Forwarded requests succeed, so no error would trigger this refresh. But a master that was replaced for being slow
// delays every request that it forwards.
func (s *session) leaveFormerMasters() {
	for {
		select {
		case addr := <-s.formerMaster:
			s.refreshRoutesOf(addr)
			sleep.For(s.ctx, limiterGap)
		case <-s.ctx.Done():
			return
		}
	}
}

// refreshRoutesOf refreshes all cached routes that list addr as a master.
func (s *session) refreshRoutesOf(addr string) {
	// Use a short timeout, because the name server may be unresponsive too.
	ctx, cancel := context.WithTimeout(s.ctx, time.Second)
	defer cancel()
	for _, topic := range s.routes.Topics() {
		if r, ok := s.routes.Cached(topic); ok && hasMaster(r.Brokers, addr) {
			_, _ = s.routes.Refresh(ctx, topic) // after an error the cached route stays in use
		}
	}
}

// closeUnlessMaster closes the connection to an unresponsive broker if that broker is no longer a master, so that the
// waiting requests can go to the new master. It refreshes the routes to learn which broker is the master now.
//
// receivedBefore is the number of bytes that conn had received when the caller noticed the silence. If more data has
// arrived since then, the broker is alive, and the connection stays open.
func (s *session) closeUnlessMaster(addr string, conn *remoting.Conn, receivedBefore uint64) {
	noticed := time.Now()
	s.refreshRoutesOf(addr)
	if hasMaster(s.routes.Brokers(), addr) {
		// The broker is still a master. Keep the connection, because no other broker can take the waiting requests.
		return
	}
	// The broker is no longer a master, but it may still be working on a request that was sent a moment ago. So wait
	// briefly for a response. Closing the connection at once could duplicate a message:
	//  1. This client sends a message to the broker.
	//  2. The broker forwards the message to the new master, which stores it.
	//  3. This client closes the connection and misses the response.
	//  4. This client sends the message again.
	sleep.For(s.ctx, suspectAfter-time.Since(noticed))
	if conn.Received() != receivedBefore || s.ctx.Err() != nil {
		return
	}
	s.cfg.logger.Warn("a broker does not respond and is not a master, closing the connection", "addr", addr)
	conn.DiscardUnsentOnClose()
	_ = conn.Close()
}

// responds reports whether the broker answers a heartbeat within probeTimeout. This test is needed because unanswered
// pulls do not show that a broker hangs: a healthy broker also lets pulls wait for new messages.
func (s *session) responds(conn *remoting.Conn) bool {
	req := s.cfg.credentials.sign(&remoting.Command{Code: protocol.HeartBeat, Body: s.heartbeat()})
	_, err := conn.CallUntil(s.ctx, time.Now().Add(probeTimeout), req)
	return err == nil
}

func hasMaster(brokers []route.Broker, addr string) bool {
	return slices.ContainsFunc(brokers, func(b route.Broker) bool { return b.Master() == addr })
}

// reconnectDelay is the pause between reconnecting to a server and sending a heartbeat. Without it, a server that
// closes every connection at once would cause a tight loop of heartbeats and new connections.
const reconnectDelay = time.Second

// noteConnection requests a heartbeat after a reconnect, that is, if conn replaces an earlier connection to addr.
//
// A broker forgets a client when it restarts or when the client's connection ends. The heartbeat registers the client
// again. Without it, the other members of a consumer group would take over queues that this client still consumes.
//
// addr must be the address from the topic's route, not the IP address of conn. The host name of a load balancer can
// resolve to a new IP address each time, and noteConnection would then miss the reconnect.
func (s *session) noteConnection(addr string, conn *remoting.Conn) {
	if last, _ := s.lastConnIDs.Load(addr); last == conn.ID() {
		return
	}
	if last, again := s.lastConnIDs.Swap(addr, conn.ID()); again && last != conn.ID() {
		time.AfterFunc(reconnectDelay, s.requestHeartbeat)
	}
}

func (s *session) requestHeartbeat() {
	select {
	case s.heartbeatNow <- struct{}{}:
	default:
	}
}

func (s *session) heartbeatLoop(ctx context.Context) {
	if s.roles.producer == "" && s.roles.consumers == nil {
		return
	}
	tick := time.NewTicker(s.cfg.heartbeat)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-s.heartbeatNow:
		}
		s.sendHeartbeats(ctx)
	}
}

// sendHeartbeats sends a heartbeat to all brokers of the topics in use and waits for the responses.
func (s *session) sendHeartbeats(ctx context.Context) {
	routeChanges := s.routeChanges.Load()
	if s.roles.allBrokers {
		s.findBrokers(ctx)
	}
	body := s.heartbeat()
	var refusal atomic.Pointer[Error]
	s.eachBroker(func(addr string) {
		_, err := s.callWithTimeout(ctx, "heartbeat", addr, &remoting.Command{Code: protocol.HeartBeat, Body: body})
		if CodeOf(err) == CodeNoPermission && s.roles.consumers != nil {
			refusal.Store(wrap("heartbeat", addr, err))
			s.logRefusal(err)
		}
		// Limit the rate of warnings, because a refused heartbeat is repeated at each rebalance.
		if err != nil && ctx.Err() == nil && s.warnings.due("heartbeat "+addr, time.Now()) {
			s.cfg.logger.Warn("heartbeat failed", "addr", addr, "err", err)
		}
	})
	s.refusal.Store(refusal.Load())
	s.routeChangesAtHeartbeat.Store(routeChanges)
}

// logRefusal logs that a broker refuses this consumer, at most once a minute.
func (s *session) logRefusal(err error) {
	last := s.refusalLogged.Load()
	if last != nil && time.Since(*last) < time.Minute {
		return
	}
	if s.refusalLogged.CompareAndSwap(last, new(time.Now())) {
		cause := "check its keys, and its rights on the group and topics"
		switch {
		case errors.Is(err, protocol.ErrOtherProtocol):
			cause = "its group has Kafka clients as members"
		case errors.Is(err, protocol.ErrDeliversToAll):
			cause = "use a SimpleConsumer or the option Broadcast in this group"
		case CodeOf(err) != CodeNoPermission:
			cause = "check its group and its filter"
		}
		s.cfg.urgentLogger().Error("a broker refuses the consumer: "+cause, "group", s.roles.group, "err", err)
	}
}

// heartbeat returns the body of a heartbeat.
func (s *session) heartbeat() []byte {
	data := &protocol.HeartbeatData{
		ClientID:        s.id,
		ProducerDataSet: []protocol.ProducerData{}, ConsumerDataSet: []protocol.ConsumerData{},
	}
	if s.roles.producer != "" {
		data.ProducerDataSet = append(data.ProducerDataSet, protocol.ProducerData{GroupName: s.roles.producer})
	}
	if s.roles.consumers != nil {
		data.ConsumerDataSet = s.roles.consumers()
	}
	return javajson.Append(nil, data, javajson.Bare)
}

// findBrokers asks a name server for the addresses of all masters. It stores them in s.allMasters, so that they receive
// this client's heartbeats.
func (s *session) findBrokers(ctx context.Context) {
	resp, err := s.names.Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo})
	var info protocol.ClusterInfo
	if err == nil && resp.Code != protocol.Success {
		err = responseError("list brokers", "", resp)
	}
	if err == nil {
		err = javajson.Unmarshal(resp.Body, &info)
	}
	if err != nil {
		if ctx.Err() == nil {
			s.cfg.logger.Warn("cannot list the brokers, heartbeats go to those of the topics in use only", "err", err)
		}
		return
	}
	var addrs []string
	for _, b := range info.BrokerAddrTable {
		if b != nil {
			addrs = append(addrs, b.Master())
		}
	}
	s.allMasters.Store(&addrs)
}

// ensureHeartbeats sends a heartbeat to all brokers in use if any route has changed since the previous heartbeat. A
// changed route may list a broker that does not know this client yet.
func (s *session) ensureHeartbeats(ctx context.Context) {
	if s.routeChangesAtHeartbeat.Load() != s.routeChanges.Load() {
		s.sendHeartbeats(ctx)
	}
}

// unregister removes the client from all brokers.
func (s *session) unregister() {
	if s.roles.producer == "" && s.roles.group == "" {
		return
	}
	req := remoting.Command{Code: protocol.UnregisterClient}
	req.Fields.Add("clientID", s.id)
	if s.roles.producer != "" { // omit an empty field, which brokers would read as a group named ""
		req.Fields.Add("producerGroup", s.roles.producer)
	}
	if s.roles.group != "" {
		req.Fields.Add("consumerGroup", s.roles.group)
	}
	s.eachBroker(func(addr string) {
		ctx, cancel := context.WithTimeout(s.ctx, unregisterTimeout)
		defer cancel()
		own := req
		_, err := s.call(ctx, "unregister client", addr, &own)
		if err != nil {
			s.cfg.logger.Debug("cannot unregister client, the broker removes it after a timeout", "addr", addr, "err", err)
		}
	})
}

// eachBroker calls f with the address of each broker that must know this client:
//   - the masters in the cached routes and in s.allMasters,
//   - for a consumer, also the slaves in the cached routes.
//
// It runs several calls at a time and waits for all of them.
func (s *session) eachBroker(f func(addr string)) {
	var addrs []string
	if all := s.allMasters.Load(); all != nil {
		addrs = slices.Clone(*all)
	}
	for _, b := range s.routes.Brokers() {
		for id, addr := range b.Addrs {
			if id == protocol.MasterID || s.roles.consumers != nil {
				addrs = append(addrs, addr)
			}
		}
	}
	slices.Sort(addrs)
	addrs = slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return addr == "" })
	parallel.Each(maxParallelCalls, addrs, func(_ int, addr string) { f(addr) })
}
