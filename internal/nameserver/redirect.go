// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

// This file serves GET_REDIRECT (901700) and SET_REDIRECT (901701), which only Goddard has. They are used for a
// cut-over, the planned move of the clients from this cluster to its mirror (a cluster that copies this one).
//
// After a cut-over, clients still query the name servers of this cluster. So the cut-over sets a redirect, which makes
// these name servers forward each query to the name servers of the mirror. Clients then get only the mirror's routes.
// The brokers of this cluster stay registered, but no route names them, even after they elect a new master.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// redirectFile is the name of the file that stores the redirect: the addresses to which this name server forwards
	// queries when clients are moved to a mirror cluster. The file is in the same directory as the name server's
	// key-value settings.
	//
	// The redirect is kept out of those settings because mirrors and backups copy them. If the mirror got a copy of the
	// redirect, it would forward queries to itself.
	redirectFile = "redirect.json"
	// maxRedirectBytes is the size of the largest body of SET_REDIRECT.
	maxRedirectBytes = 1 << 20
	// redirectTimeout is how long this name server waits for a response after it has forwarded a client's query to
	// another cluster. Java clients give up after 3 s, so the shorter timeout lets them still receive the error.
	redirectTimeout = 2500 * time.Millisecond
	// maxRedirected is how many forwarded queries may wait for the other cluster's response at the same time. The name
	// server answers further queries with an error.
	maxRedirected = 10_000
)

// redirector forwards the queries of clients to the name servers of another cluster. It is used when clients are moved
// from this cluster to its mirror (a cluster that copies this one), but still have the address of this name server.
type redirector struct {
	fs vfs.FS
	// path is the file that stores the addresses to which queries are forwarded. If it is "", the addresses are kept
	// only in memory.
	path    string
	log     *slog.Logger
	client  *remoting.Client
	waiting atomic.Int64

	writing vsync.Mutex
	now     atomic.Pointer[redirect]
}

// redirect says which cluster the queries of clients are forwarded to, and holds a client for the name servers of that
// cluster. A redirect is never modified.
type redirect struct {
	protocol.Redirect
	servers *route.NameServers
}

// openRedirector returns a redirector, which can forward clients' queries to the name servers of another cluster. If
// forwarding was on before a restart, it continues with the saved addresses of those name servers.
//
// The addresses are saved in the same directory as kvPath, the file of the key-value settings. If kvPath is "", they
// are kept only in memory.
func openRedirector(fsys vfs.FS, kvPath string, client *remoting.Client, log *slog.Logger) (*redirector, error) {
	r := &redirector{fs: fsys, client: client, log: log}
	var saved protocol.Redirect
	if kvPath != "" {
		r.path = filepath.Join(filepath.Dir(kvPath), redirectFile)
		_, err := r.file().Read(func(b []byte) error {
			saved = protocol.Redirect{}
			return javajson.Unmarshal(b, &saved)
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("read the redirect to a mirror: %w", err)
		}
	}
	r.use(saved)
	return r, nil
}

func (r *redirector) file() statefile.Sealed { return statefile.Sealed{FS: r.fs, Path: r.path} }

func (r *redirector) connect(to protocol.Redirect) *redirect {
	return &redirect{to, route.NewNameServers(route.Addresses{Fixed: to.To.NameServers}, r.client, time.Second)}
}

func (r *redirector) use(to protocol.Redirect) {
	r.now.Store(r.connect(to))
	if !to.To.IsZero() {
		r.log.Info("clients get the routes of another site", "name_servers", to.To.String(), "complete", to.Complete)
	}
}

// set saves and applies a new redirect, which names the mirror cluster to which this name server forwards clients'
// queries. It refuses the redirect in these cases:
//   - Clients are already redirected to a different mirror.
//   - The new redirect is outdated: a later run of 'goddard mirror promote' has already set the current one.
func (r *redirector) set(to protocol.Redirect) error {
	r.writing.Lock()
	defer r.writing.Unlock()
	old := r.now.Load()
	switch late := old.To.CheckOrder(to.To); {
	case old.To.Conflicts(to.To):
		return protocol.Errorf(protocol.IllegalOperation,
			"this name server sends its clients to another mirror already, at %s", old.To)
	case late != nil:
		return late
	case old.To.IsZero() && to.To.IsZero():
		return nil
	case r.path != "":
		err := errors.Join(
			vfs.CreateDir(r.fs, filepath.Dir(r.path)),
			r.file().Write(javajson.Marshal(&to, javajson.Bare)),
		)
		if err != nil {
			return fmt.Errorf("save the redirect: %w", err)
		}
	}
	r.use(to)
	return nil
}

func (r *redirector) serveGet(*remoting.Exchange) (*remoting.Command, error) {
	return jsonBody(&r.now.Load().Redirect), nil
}

func (r *redirector) serveSet(x *remoting.Exchange) (*remoting.Command, error) {
	var to protocol.Redirect
	if n := len(x.Request.Body); n > maxRedirectBytes {
		return nil, protocol.Errorf(protocol.InvalidParameter, "the redirect has %d bytes, at most %d are accepted", n,
			maxRedirectBytes)
	}
	if err := javajson.UnmarshalUntrusted(x.Request.Body, &to); err != nil {
		return nil, protocol.Errorf(protocol.InvalidParameter, "body is not a redirect: %v", err)
	}
	if err := to.To.Check(); err != nil {
		return nil, err
	}
	// The request can tell this name server to start forwarding route queries to a mirror, a standby copy of this
	// cluster. If the mirror's name servers were unreachable, clients would then get no routes at all. So send them a
	// test query first.
	if !to.To.IsZero() && r.now.Load().To.IsZero() {
		probe := &remoting.Command{Code: protocol.GetRouteInfoByTopic}
		probe.Fields.Add("topic", protocol.TopicSelfTest)
		if resp := r.connect(to).ask(probe); resp.Code != protocol.Success {
			return nil, protocol.Errorf(protocol.SystemError, "this name server gets no routes from the mirror: %s",
				resp.Remark)
		}
	}
	return &remoting.Command{}, r.set(to)
}

// addTo extends the request handlers of a name server, so that it can redirect its clients to a mirror cluster. It
// wraps the handlers of queries with wrapQuery, appends the handlers of GET_REDIRECT and SET_REDIRECT, and returns the
// new list.
func (r *redirector) addTo(routes []router.Route, disk *router.Pool) []router.Route {
	for i := range routes {
		switch q := &routes[i]; q.Code {
		case protocol.GetRouteInfoByTopic, protocol.GetBrokerClusterInfo, protocol.GetAllTopicListFromNameServer,
			protocol.GetTopicsByCluster:
			q.Inline = r.wrapQuery(q.Inline)
		}
	}
	return append(routes,
		router.Route{
			Code:   protocol.GetRedirect,
			Name:   "GET_REDIRECT",
			Access: router.Get.On(router.Cluster),
			Handle: r.serveGet,
		},
		router.Route{
			Code:   protocol.SetRedirect,
			Name:   "SET_REDIRECT",
			Access: router.Internal.On(router.Cluster),
			Handle: r.serveSet,
			Pool:   disk,
		},
	)
}

// wrapQuery returns a handler for a client's query. If a redirect is set and applies to the query, the handler forwards
// the query to the name servers of the mirror cluster. Otherwise it calls handle.
func (r *redirector) wrapQuery(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		to := r.now.Load()
		req := &x.Request
		// Clients are moved to the mirror in stages, and each stage forwards more queries:
		//  1. At first, none are forwarded.
		//  2. Once SET_REDIRECT has supplied the addresses of the mirror's name servers, route queries are forwarded.
		//  3. Once the mirror has taken over from this cluster (Redirect.Complete), queries for the lists of brokers
		//     and topics are forwarded too.
		applies := !to.To.IsZero() && (to.Complete || req.Code == protocol.GetRouteInfoByTopic)
		// Even with a redirect, this name server answers two kinds of queries itself:
		//   - A query that explicitly asks for the brokers that are registered here (OwnBrokersField).
		//   - A query that another name server has already forwarded. Otherwise two clusters that redirect to each
		//     other would pass it back and forth forever.
		if !applies || req.Fields.Text(protocol.OwnBrokersField) != "" || router.IsForwarded(req) {
			return handle(x)
		}
		if r.waiting.Add(1) > maxRedirected {
			r.waiting.Add(-1)
			return nil, protocol.Errorf(protocol.SystemError, "too many queries wait for the name servers at %s", to.To)
		}
		kept := x.Clone()
		go func() {
			defer r.waiting.Add(-1)
			kept.ReplyTo().Send(to.ask(&kept.Request))
		}()
		return nil, nil
	}
}

// ask forwards a client's query to the name servers of the mirror cluster to which clients are being moved, and returns
// their response. The forwarded query still carries the client's signature.
func (r *redirect) ask(req *remoting.Command) *remoting.Command {
	ctx, cancel := context.WithTimeout(context.Background(), redirectTimeout)
	defer cancel()
	resp, err := r.servers.Call(ctx, &remoting.Command{
		Code:   req.Code,
		Remark: router.ForwardedMark,
		Fields: slices.Clone(req.Fields),
	})
	if err != nil {
		return router.RefusalOf(fmt.Errorf("pass the query on to %s: %w", r.To, err))
	}
	body := resp.Body
	// A client older than 4.9.4 cannot read a route in standard JSON, so convert the route to RocketMQ's old JSON
	// dialect. The other cluster has answered in standard JSON because it did not see the client's version: the
	// forwarded query carries the version of this name server.
	if req.Code == protocol.GetRouteInfoByTopic && req.Version < protocol.V4_9_4 &&
		req.Fields.Text("acceptStandardJsonOnly") != "true" {
		var data protocol.TopicRouteData
		if resp.Code == protocol.Success && javajson.Unmarshal(body, &data) == nil {
			body = javajson.Marshal(&data, javajson.Bare)
		}
	}
	return &remoting.Command{Code: resp.Code, Remark: resp.Remark, Fields: resp.Fields, Body: body}
}

// SiteFiles returns the paths of two files of the name server, and of their .bak copies:
//   - The file with the key-value settings.
//   - The file with the addresses of another cluster's name servers, to which this name server forwards queries.
//
// The list is needed when an operator turns this cluster into a mirror, a standby copy of another cluster. A mirror
// must take all its data from the cluster that it copies. So the server renames these files, and starts without them
// (see package oldsite).
func SiteFiles(cfg *Config) []string {
	kv := cfg.Files.KV
	if kv == "" {
		return nil
	}
	redirect := filepath.Join(filepath.Dir(kv), redirectFile)
	return []string{kv, kv + ".bak", redirect, redirect + ".bak"}
}
