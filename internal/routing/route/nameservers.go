// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package route

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Caller sends a request to an address and waits for the response. It must not modify the request,
// which may be sent again to another address.
type Caller interface {
	Call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error)
}

// ErrNoNameServer is wrapped by the error of a request that no name server responded to.
var ErrNoNameServer = errors.New("no name server answers")

const (
	listInterval = 2 * time.Minute // interval at which ListURLs are read
	listTimeout  = 3 * time.Second
	listMaxBytes = 64 << 10

	othersTimeout  = 500 * time.Millisecond // of a call to another name server after an outdated response
	othersInterval = 5 * time.Second        // between such attempts, if none had newer routes
)

// NameServers sends requests to one of several name servers and changes to the next one when it
// fails. Its methods may be called concurrently.
type NameServers struct {
	caller  Caller
	timeout time.Duration // per name server

	// listMu guards the fields below and is held while ListURLs are read. Lock order: listMu, mu.
	listMu      sync.Mutex
	listURLs    []string
	fixed       []string
	listsReadAt time.Time

	// mu guards the fields below.
	mu        sync.Mutex
	addrs     []string
	current   int       // index of the name server in use
	noOtherAt time.Time // when askOthers last found none
}

// NewNameServers returns the name servers with the given addresses. It starts with a random one, to
// distribute clients. Each name server has to respond within timeout.
func NewNameServers(a Addresses, caller Caller, timeout time.Duration) *NameServers {
	n := &NameServers{caller: caller, timeout: timeout, listURLs: a.ListURLs, fixed: a.Fixed, addrs: slices.Clone(a.Fixed)}
	if len(n.addrs) > 0 {
		n.current = rand.IntN(len(n.addrs))
	}
	return n
}

// All returns all known addresses, the name server in use first. It blocks if ListURLs have to be
// read.
func (n *NameServers) All(ctx context.Context) ([]string, error) {
	if err := n.readLists(ctx); err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.addrs) == 0 {
		return nil, nil
	}
	return append(slices.Clone(n.addrs[n.current:]), n.addrs[:n.current]...), nil
}

// Call sends a request to the name server in use, and to the next ones until one responds.
// SYSTEM_ERROR (not ready yet), GO_AWAY (shutting down) and REQUEST_CODE_NOT_SUPPORTED (a broker)
// count as a response only if no other name server responds, as do outdated routes. If none does, the error wraps
// ErrNoNameServer and lists all attempts.
func (n *NameServers) Call(ctx context.Context, req *remoting.Command) (*remoting.Command, error) {
	addrs, err := n.All(ctx)
	if err != nil {
		return nil, err
	}
	var failures []error
	var refusal *remoting.Command
	for i, addr := range addrs {
		resp, err := n.callOne(ctx, addr, len(addrs)-i, req)
		switch {
		case err == nil && resp.Code == protocol.RequestCodeNotSupported:
			refusal = resp
			refusal.Remark = strings.TrimSpace(resp.Remark) + ": " + addr + " is a broker, not a name server"
			n.skip(addr)
		case err == nil && (resp.Code == protocol.SystemError || resp.Code == protocol.GoAway):
			refusal = resp
			n.skip(addr)
		case err == nil:
			n.setCurrent(addr)
			if IsOutdated(resp) {
				resp = cmp.Or(n.askOthers(ctx, addrs[i+1:], req), resp)
			}
			return resp, nil
		case ctx.Err() != nil:
			n.skip(addr)
			return nil, fmt.Errorf("call name server %s: %w", addr, err)
		default:
			n.skip(addr)
			failures = append(failures, fmt.Errorf("%s: %w", addr, err))
		}
	}
	if refusal != nil {
		return refusal, nil
	}
	return nil, fmt.Errorf("%w: %w", ErrNoNameServer, errors.Join(failures...))
}

// IsOutdated reports whether a name server has responded that another one may have newer routes.
func IsOutdated(resp *remoting.Command) bool {
	_, ok := resp.Fields.Get(protocol.OutdatedField)
	return ok
}

// askOthers returns the response of the first name server whose routes are not outdated, and continues with that one. It returns nil if there is
// none. The others may have failed, so it does not wait for long, and does nothing for a while after that.
func (n *NameServers) askOthers(ctx context.Context, addrs []string, req *remoting.Command) *remoting.Command {
	n.mu.Lock()
	early := time.Since(n.noOtherAt) < othersInterval
	n.mu.Unlock()
	if early {
		return nil
	}
	for i, addr := range addrs {
		short, cancel := context.WithTimeout(ctx, min(othersTimeout, n.share(ctx, len(addrs)-i+1))) // the caller needs some time, too
		resp, err := n.caller.Call(short, addr, req)
		cancel()
		if err == nil && (resp.Code == protocol.Success || resp.Code == protocol.TopicNotExist) && !IsOutdated(resp) {
			n.setCurrent(addr)
			return resp
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.noOtherAt = time.Now()
	return nil
}

// callOne sends a request to one name server. It leaves an equal share of the remaining time for
// the left-1 name servers that may have to be called after it.
func (n *NameServers) callOne(ctx context.Context, addr string, left int, req *remoting.Command) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(ctx, n.share(ctx, left))
	defer cancel()
	return n.caller.Call(ctx, addr, req)
}

// share returns the timeout for the first of so many calls.
func (n *NameServers) share(ctx context.Context, calls int) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(n.timeout, time.Until(deadline)/time.Duration(calls))
	}
	return n.timeout
}

// setCurrent sets the name server in use.
func (n *NameServers) setCurrent(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if i := slices.Index(n.addrs, addr); i >= 0 {
		n.current = i
	}
}

// skip changes to the next name server if addr is in use.
func (n *NameServers) skip(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.addrs) > 0 && n.addrs[n.current] == addr {
		n.current = (n.current + 1) % len(n.addrs)
	}
}

// readLists reads ListURLs if listInterval has passed. Concurrent callers wait for the one that
// reads. The known addresses stay in use while no URL responds.
func (n *NameServers) readLists(ctx context.Context) error {
	n.listMu.Lock()
	defer n.listMu.Unlock()
	if len(n.listURLs) == 0 || time.Since(n.listsReadAt) < listInterval {
		return nil
	}
	addrs := slices.Clone(n.fixed)
	var failures []error
	for _, list := range n.listURLs {
		found, err := readList(ctx, list)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		addrs = append(addrs, found...)
	}
	if len(failures) < len(n.listURLs) {
		n.set(addrs)
	} else if !n.hasAddresses() {
		return fmt.Errorf("%w: %w", ErrNoNameServer, errors.Join(failures...)) // the next call tries again
	}
	n.listsReadAt = time.Now()
	return nil
}

// Has reports whether a name server has this address.
func (n *NameServers) Has(addr string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Contains(n.addrs, addr)
}

func (n *NameServers) hasAddresses() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.addrs) > 0
}

// Replace replaces the configured addresses, including ListURLs. The name server in use stays in use if it is among them.
func (n *NameServers) Replace(a Addresses) {
	n.listMu.Lock()
	defer n.listMu.Unlock()
	n.fixed, n.listURLs, n.listsReadAt = a.Fixed, a.ListURLs, time.Time{}
	n.set(slices.Clone(a.Fixed))
}

// SetAddresses replaces the addresses. The name server in use stays in use if it is among them.
func (n *NameServers) SetAddresses(addrs []string) { n.set(slices.Clone(addrs)) }

// set replaces the addresses and keeps a reference to addrs.
func (n *NameServers) set(addrs []string) {
	slices.Sort(addrs)
	addrs = slices.Compact(addrs)
	n.mu.Lock()
	defer n.mu.Unlock()
	at := -1
	if len(n.addrs) > 0 {
		at = slices.Index(addrs, n.addrs[n.current])
	}
	if at < 0 && len(addrs) > 0 {
		at = rand.IntN(len(addrs))
	}
	n.addrs, n.current = addrs, max(at, 0)
}

// listClient does not reuse connections: it is used every few minutes.
var listClient = &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}

func readList(ctx context.Context, list string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, list, nil)
	if err != nil {
		return nil, fmt.Errorf("name server list %s: %w", list, err)
	}
	var connected atomic.Bool
	resp, err := listClient.Do(req.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})))
	if addr := addressIn(list); addr != "" && err != nil && connected.Load() && ctx.Err() == nil {
		return []string{addr}, nil // a name server closes connections that speak HTTP
	}
	if err != nil {
		return nil, fmt.Errorf("name server list: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := textfile.ReadAll(io.LimitReader(resp.Body, listMaxBytes))
	if err != nil {
		return nil, fmt.Errorf("name server list %s: %w", list, err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("name server list %s: %s", list, resp.Status)
	}
	found, err := ParseAddresses(string(text))
	if err != nil {
		return nil, fmt.Errorf("name server list %s: %w", list, err)
	}
	if len(found.Fixed) == 0 {
		return nil, fmt.Errorf("name server list %s has no addresses", list)
	}
	return found.Fixed, nil
}
