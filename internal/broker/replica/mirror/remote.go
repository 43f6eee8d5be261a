// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// requestTimeout is the timeout of requests to the source: see remoting.Client.Download.
const requestTimeout = 5 * time.Second

// Remote is the cluster that is mirrored. All brokers of a server share it.
type Remote struct {
	// Client sends signed requests. A request with router.ForwardedMark keeps the signature that it has.
	Client *remoting.Client

	names *route.NameServers
	dial  func(context.Context, string) (net.Conn, error)
	wire  remoting.Config
	// secret, if set, fetches the users. See EncryptUsers.
	secret *remoting.Client
	// spareReads limits the memory of all readAhead values.
	spareReads *semaphore.Weighted
}

// Dial returns the cluster with some name servers. It connects when it is used. The caller closes the Remote.
func Dial(nameServers []string, dial func(context.Context, string) (net.Conn, error), credentials signing.Credentials) *Remote {
	wire := remoting.DefaultConfig()
	wire.Sign = router.Signer(credentials)
	wire.Compression = remoting.AlwaysCompress()
	r := &Remote{Client: remoting.NewClient(nil, dial, wire), dial: dial, wire: wire, spareReads: semaphore.NewWeighted(spareReads)}
	r.names = route.NewNameServers(route.Addresses{Fixed: nameServers}, route.AsServer(r.Client), 2*time.Second)
	return r
}

// EncryptUsers makes a Remote with plain connections fetch the users, with their secret keys, on connections with TLS.
// It is called before the first use.
func (r *Remote) EncryptUsers() {
	r.secret = remoting.NewClient(nil, func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := r.dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return confidential.Protect(confidential.Require(ctx), conn)
	}, r.wire)
}

// forSecrets returns a Call like that of a link, for requests whose responses have secret keys.
func (r *Remote) forSecrets(link Link) Call {
	if r.secret == nil {
		return link.Call
	}
	return func(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
		resp, err := r.secret.Download(ctx, link.Addr, req, timeout)
		if err == nil { // If the link is still open, the same run of the source has answered.
			_, err = settingsOf(ctx, link.Call, link.Addr)
		}
		return resp, err
	}
}

// Close closes the connections.
func (r *Remote) Close() error {
	var err error
	if r.secret != nil {
		err = r.secret.Close()
	}
	return errors.Join(err, r.Client.Close())
}

// Master is the master of a broker group. Addr is "" if the group has none at present.
type Master struct{ Cluster, Addr string }

// Masters returns the broker groups that the name servers know, by name.
func (r *Remote) Masters(ctx context.Context) (map[string]Master, error) {
	var info protocol.ClusterInfo
	resp, err := succeeded(r.names.Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo}))
	if err == nil {
		err = javajson.Unmarshal(resp.Body, &info)
	}
	if err != nil {
		return nil, fmt.Errorf("ask the name servers of the source for its brokers: %w", err)
	}
	masters := map[string]Master{}
	for name, g := range info.BrokerAddrTable {
		if g != nil {
			masters[name] = Master{g.Cluster, g.Master()}
		}
	}
	return masters, nil
}

// Settings returns the settings of a broker.
func (r *Remote) Settings(ctx context.Context, addr string) (map[string]string, error) {
	call, disconnect, err := r.connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer disconnect()
	return settingsOf(ctx, call, addr)
}

func settingsOf(ctx context.Context, call Call, addr string) (map[string]string, error) {
	resp, err := succeeded(call(ctx, requestTimeout, &remoting.Command{Code: protocol.GetBrokerConfig}))
	var properties []config.Property
	if err == nil {
		properties, err = config.ParseProperties(resp.Body)
	}
	if err != nil {
		return nil, fmt.Errorf("get the settings of %s: %w", addr, err)
	}
	settings := map[string]string{}
	for _, p := range properties {
		settings[p.Key] = p.Value
	}
	return settings, nil
}

var errReconnected = errors.New("the connection was lost")

// connect opens a connection of its own to a broker, so that the log delays no forwarded request. It returns Link.Call.
func (r *Remote) connect(ctx context.Context, addr string) (call Call, disconnect func(), err error) {
	var badFrame atomic.Pointer[remoting.FrameError]
	wire := r.wire
	wire.MaxFrameBytes = maxPartial // a Java broker sends each record in one frame, whatever its size
	wire.ConnClosed = func(_ *remoting.Conn, reason error) {
		if bad, ok := errors.AsType[*remoting.FrameError](reason); ok {
			badFrame.Store(bad)
		}
	}
	client := remoting.NewClient(nil, r.dial, wire)
	disconnect = func() { _ = client.Close() }
	dialing, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	first, err := client.Conn(dialing, addr)
	if err != nil {
		disconnect()
		return nil, nil, err
	}
	return func(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
		resp, err := client.Download(ctx, addr, req, timeout)
		if err != nil && req.Code == protocol.ViewMessageByID && first.Closed() {
			<-first.Done()
			if bad := badFrame.Load(); bad != nil {
				err = fmt.Errorf("%w: a record has more than %d MiB (%w). Start a new mirror when its log file has expired", ErrUnsupported, maxPartial>>20, bad)
			}
		}
		if err != nil {
			return nil, err
		}
		if conn, _ := client.Conn(ctx, addr); conn != first {
			return nil, errReconnected
		}
		return resp, nil
	}, disconnect, nil
}

// Call sends a request to a broker. For the timeout see remoting.Client.Download.
type Call = func(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error)

// succeeded turns a response with another code than SUCCESS into an error that wraps a *protocol.Error.
func succeeded(resp *remoting.Command, err error) (*remoting.Command, error) {
	if err != nil || resp.Code == protocol.Success {
		return resp, err
	}
	if err = response.Error(resp); resp.Code == protocol.NoPermission {
		err = fmt.Errorf("%w (a mirror shows the source's cluster key with --mirror-key-file, and its administrator with --mirror-access-key)", err)
	}
	return nil, err
}
