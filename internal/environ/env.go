// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package environ

import (
	"cmp"
	"context"
	"net"
	"os"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Env is the environment of a server. A field that is nil stands for the real machine, so use the methods.
type Env struct {
	Disk    vfs.FS
	Network Network
	Boot    *Boot
	Wall    *WallClock
	// Buckets returns the storage behind the URL of an archive.
	Buckets func(url string) archive.Bucket
}

// Network opens TCP ports and connections. Its addresses are *net.TCPAddr, and its listeners have SetDeadline like *net.TCPListener.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// FS returns the file system.
func (e Env) FS() vfs.FS { return cmp.Or(e.Disk, vfs.OS) }

// PrivateFS returns the file system for directories with secrets, see vfs.Private.
func (e Env) PrivateFS() vfs.FS { return cmp.Or(e.Disk, vfs.Private) }

// Listen opens the TCP port at HOST:PORT.
func (e Env) Listen(ctx context.Context, addr string) (net.Listener, error) {
	if e.Network != nil {
		return e.Network.Listen(ctx, "tcp", addr)
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", addr)
}

// Dial opens a plain TCP connection to HOST:PORT.
func (e Env) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if e.Network != nil {
		return e.Network.DialContext(ctx, "tcp", addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// Archive returns the archive at a URL. It does not access the archive.
func (e Env) Archive(url string) (*archive.Archive, error) {
	location, err := archive.Parse(url)
	if err != nil {
		return nil, err
	}
	if e.Buckets != nil {
		return archive.New(e.Buckets(location.String()), location.String()), nil
	}
	return location.Open(os.Getenv)
}
