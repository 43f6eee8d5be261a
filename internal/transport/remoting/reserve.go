// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"log/slog"
	"net"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
)

// KeepReserve returns a listener that refuses connections while few file descriptors are left.
func KeepReserve(l net.Listener, log *slog.Logger) net.Listener {
	return &reserveListener{Listener: l, log: log}
}

type reserveListener struct {
	net.Listener
	log     *slog.Logger
	tooMany faultlog.Fault
}

func (l *reserveListener) Accept() (net.Conn, error) {
	for {
		nc, err := l.Listener.Accept()
		if err != nil || !usesReserve(nc) {
			return nc, err
		}
		l.tooMany.Failed(l.log, slog.LevelError, "connection refused: nine tenths of the file descriptors are in use, the rest is for files and other servers",
			"local", l.Addr().String(), "addr", nc.RemoteAddr().String())
		_ = nc.Close()
	}
}
