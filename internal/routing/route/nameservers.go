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
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/text/redact"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Caller sends a request to an address and waits for the response. It must not modify the request,
// which may be sent again to another address.
type Caller interface {
	Call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error)
}

// ErrNoNameServer is wrapped by the error of a request to which no name server responded. They may run, and have
// failed only the check of a certificate or of the cluster key.
var ErrNoNameServer = errors.New("no name server can be used")

const (
	// listInterval is the interval at which the lists of name servers are fetched from Addresses.ListURLs.
	listInterval = 2 * time.Minute
	listTimeout  = 3 * time.Second
	listMaxBytes = 64 << 10

	// othersTimeout is the timeout for asking another name server, after one has responded with outdated routes.
	othersTimeout = 500 * time.Millisecond
	// othersInterval is the time for which no other name server is asked after none of them had newer routes.
	othersInterval = 5 * time.Second
)

// NameServers sends requests to one of several name servers, and switches to the next name server when that one
// fails. Its methods may be called concurrently.
type NameServers struct {
	caller  Caller
	timeout time.Duration // the timeout for each single name server

	// listMu guards the three fields below, and is held while the lists at listURLs are fetched. Acquire listMu
	// before mu.
	listMu      sync.Mutex
	listURLs    []string
	fixed       []string
	listsReadAt time.Time

	// mu guards the fields below.
	mu        sync.Mutex
	addrs     []string
	current   int       // the index in addrs of the name server that is in use
	noOtherAt time.Time // when askOthers last found no name server with newer routes
}

// NewNameServers returns a NameServers for the given addresses. It starts with a random name server, so that
// clients are spread over all of them. Each name server has to respond within timeout.
func NewNameServers(a Addresses, caller Caller, timeout time.Duration) *NameServers {
	n := &NameServers{
		caller:   caller,
		timeout:  timeout,
		listURLs: a.ListURLs,
		fixed:    a.Fixed,
		addrs:    slices.Clone(a.Fixed),
	}
	if len(n.addrs) > 0 {
		n.current = rand.IntN(len(n.addrs))
	}
	return n
}

// All returns the addresses of all known name servers, starting with the one that is in use. It blocks if the lists
// at Addresses.ListURLs have to be fetched.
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

// Call sends a request to the name server that is in use. If that server fails, Call tries the next ones until one
// responds. If none responds, the error wraps ErrNoNameServer and lists all attempts.
//
// Call returns the following responses only if no other name server gives a better one:
//   - SYSTEM_ERROR, from a name server that is not ready yet,
//   - GO_AWAY, from a name server that is shutting down,
//   - REQUEST_CODE_NOT_SUPPORTED, from a server that is a broker,
//   - a response that is marked as outdated, see IsOutdated.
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
			failures = append(failures, withAddress(err, addr))
		}
	}
	if refusal != nil {
		return refusal, nil
	}
	return nil, fmt.Errorf("%w: %w", ErrNoNameServer, errors.Join(failures...))
}

// withAddress returns an error that names the address at which err has occurred.
func withAddress(err error, addr string) error {
	if strings.Contains(err.Error(), addr) {
		return err
	}
	return fmt.Errorf("%s: %w", addr, err)
}

// IsOutdated reports whether a name server has marked its response as possibly outdated, which means that another
// name server may have newer routes.
func IsOutdated(resp *remoting.Command) bool {
	_, ok := resp.Fields.Get(protocol.OutdatedField)
	return ok
}

// askOthers sends the request to the name servers in addrs, and returns the first response that is not outdated.
// The name server that sent this response becomes the one in use. askOthers returns nil if there is no such
// response.
//
// The other name servers may be down. So askOthers uses a short timeout, and after it has found nothing, it returns
// nil immediately for the next othersInterval.
func (n *NameServers) askOthers(ctx context.Context, addrs []string, req *remoting.Command) *remoting.Command {
	n.mu.Lock()
	early := time.Since(n.noOtherAt) < othersInterval
	n.mu.Unlock()
	if early {
		return nil
	}
	for i, addr := range addrs {
		// Count one more call than necessary, to leave part of the remaining time to the caller.
		timeout := min(othersTimeout, n.share(ctx, len(addrs)-i+1))
		short, cancel := context.WithTimeout(ctx, timeout)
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

// callOne sends a request to one name server. left is the number of name servers that have not been tried yet,
// including this one. Each of them gets an equal share of the remaining time.
func (n *NameServers) callOne(
	ctx context.Context, addr string, left int, req *remoting.Command,
) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(ctx, n.share(ctx, left))
	defer cancel()
	return n.caller.Call(ctx, addr, req)
}

// share returns the timeout for one call, if the given number of calls must fit in before the deadline of ctx. The
// result is at most n.timeout.
func (n *NameServers) share(ctx context.Context, calls int) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(n.timeout, time.Until(deadline)/time.Duration(calls))
	}
	return n.timeout
}

// Prefer makes the next call ask the name server at addr first. It has no effect if addr is not a known address.
func (n *NameServers) Prefer(addr string) { n.setCurrent(addr) }

// setCurrent makes addr the name server that is in use.
func (n *NameServers) setCurrent(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if i := slices.Index(n.addrs, addr); i >= 0 {
		n.current = i
	}
}

// skip switches to the next name server if addr is the one that is in use.
func (n *NameServers) skip(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.addrs) > 0 && n.addrs[n.current] == addr {
		n.current = (n.current + 1) % len(n.addrs)
	}
}

// readLists fetches the lists of name servers from listURLs, if listInterval has passed since the last time.
// Concurrent callers wait for the caller that is fetching. If no URL responds, the known addresses stay in use.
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
		// listsReadAt stays unchanged, so the next call tries again.
		return fmt.Errorf("%w: %w", ErrNoNameServer, errors.Join(failures...))
	}
	n.listsReadAt = time.Now()
	return nil
}

// Has reports whether addr is the address of one of the known name servers.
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

// Replace replaces the configured addresses, including the ListURLs. The current name server stays in use if it is
// among the new addresses.
func (n *NameServers) Replace(a Addresses) {
	n.listMu.Lock()
	defer n.listMu.Unlock()
	n.fixed = a.Fixed
	n.listURLs = a.ListURLs
	n.listsReadAt = time.Time{}
	n.set(slices.Clone(a.Fixed))
}

// SetAddresses replaces the addresses of the name servers. The current name server stays in use if it is among the
// new addresses.
func (n *NameServers) SetAddresses(addrs []string) { n.set(slices.Clone(addrs)) }

// set replaces the addresses of the name servers. It sorts and keeps the slice addrs, so the caller must not use
// the slice afterwards.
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
	n.addrs = addrs
	n.current = max(at, 0)
}

// listClient is the HTTP client that fetches lists of name servers. It does not keep connections open, because it
// is used only every few minutes.
var listClient = &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}

func readList(ctx context.Context, list string) ([]string, error) {
	shown := redact.URL(list)
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, list, nil)
	if err != nil {
		return nil, fmt.Errorf("name server list %s: %w", shown, err)
	}
	var connected atomic.Bool
	resp, err := listClient.Do(req.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})))
	if addr := addressIn(list); addr != "" && err != nil && connected.Load() && ctx.Err() == nil {
		// The server accepted the connection, but did not answer in HTTP. A name server behaves like that, so treat
		// the host and port of the URL as the address of a name server.
		return []string{addr}, nil
	}
	if err != nil {
		if failed, ok := errors.AsType[*url.Error](err); ok {
			failed.URL = redact.URL(failed.URL) // package http hides only the password
		}
		return nil, fmt.Errorf("name server list: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := textfile.ReadAll(io.LimitReader(resp.Body, listMaxBytes))
	if err != nil {
		return nil, fmt.Errorf("name server list %s: %w", shown, err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("name server list %s: %s", shown, resp.Status)
	}
	found, err := ParseAddresses(string(text))
	if err != nil {
		return nil, fmt.Errorf("name server list %s: %w", shown, err)
	}
	if len(found.Fixed) == 0 {
		return nil, fmt.Errorf("name server list %s has no addresses", shown)
	}
	return found.Fixed, nil
}
