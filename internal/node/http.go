// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/pprof"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/text/redact"
)

// maxHeaderBytes is small, because slow clients can make the server keep that much for each connection. Package http
// adds 4 KiB, so the limit is 20 KiB.
const maxHeaderBytes = 16 << 10

// newHTTP returns the HTTP server for the health checks, /metrics and /debug/pprof/.
func newHTTP(h *health, metrics http.Handler, profiles profileAccess, logger *slog.Logger) *http.Server {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", h.serveLive)
	mux.HandleFunc("GET /readyz", h.serveReady)
	mux.HandleFunc("GET /servingz", h.serveServing)
	mux.Handle("GET /metrics", metrics)
	for path, serve := range map[string]http.HandlerFunc{
		"/debug/pprof/": pprof.Index, "/debug/pprof/cmdline": serveCommandLine, "/debug/pprof/profile": pprof.Profile,
		"/debug/pprof/symbol": pprof.Symbol, "/debug/pprof/trace": pprof.Trace,
	} {
		mux.HandleFunc(path, profiles.protect(serve))
	}
	return &http.Server{
		Handler:           mux,
		ConnState:         newConnections(maxHTTPConnections()).changed,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      5 * time.Minute, // profiles and responses; downloads and streams of the console extend it
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(logger.Handler(), slog.LevelDebug), // peers that speak something else
	}
}

// serveCommandLine is pprof.Cmdline without the passwords and keys in settings.
func serveCommandLine(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, strings.Join(withoutSecrets(os.Args), "\x00"))
}

func withoutSecrets(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		if key, value, ok := strings.Cut(strings.TrimPrefix(arg, "--set="), "="); ok {
			arg = strings.TrimSuffix(arg, value) + config.Shown(key, value)
		}
		args[i] = redact.Text(arg)
	}
	return args
}

// logPanics logs the panic of a handler as an error. The HTTP server would write it to its ErrorLog, which has the debug level.
func logPanics(next http.Handler, logger *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if p := recover(); p != nil {
				if p != http.ErrAbortHandler {
					logger.Error("an HTTP request failed because of a bug, please report it", "path", r.URL.Path, "panic", p, "stack", string(debug.Stack()))
				}
				panic(http.ErrAbortHandler) // closes the connection
			}
		}()
		next.ServeHTTP(w, r)
	})
}

func (n *node) startHTTP() {
	if n.ports.http == nil {
		if n.cfg.HTTP != "" {
			missing := "health checks and metrics"
			if n.cfg.Console != nil {
				missing = "the console, " + missing
				n.health.remove(RoleConsole)
			}
			n.log.Warn(missing+" are not served, because their port is in use: --http-listen chooses another one",
				"addr", n.cfg.HTTP)
		}
		return
	}
	server := newHTTP(n.health, n.metricsHandler(), n.profileAccess(), n.log)
	if n.cfg.Console != nil {
		server.Handler = n.withConsole(server.Handler)
	}
	server.Handler = logPanics(n.plainLogins.Protect(webSite{cfg: &n.cfg}, server.Handler), n.log)
	n.serveHTTP(RoleHTTP, server, n.httpListener())
}
