// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// A key is changed in two steps. First each server gets the new key in FILE.next, and accepts both. Then FILE.next replaces FILE. Any two
// servers have a key in common at all times, and the handshake finds it.

const (
	nextSuffix = ".next"
	// hasKey, followed by the id of a key, is offered after the name of the protocol for each key of the client, and never selected.
	hasKey = "goddard-key-"
	// readInterval is the time between two reads of the files.
	readInterval = time.Second
)

// ring holds the keys of a server. It does not change after it is stored in a Key.
type ring struct {
	files    keyFiles
	accepted []*keyPair // the next key, if there is one, and then the current key
	retired  []*keyPair // were accepted earlier in this process
}

// current returns the pair of the key file.
func (r *ring) current() *keyPair { return r.accepted[len(r.accepted)-1] }

// keyFiles holds the contents of both files. next is blank if there is no such file.
type keyFiles struct{ current, next string }

// readFiles reads the next key first. In the other order, a rename between the two reads would hide the new key.
func readFiles(path string) (keyFiles, error) {
	next, nextErr := textfile.ReadBytes(path + nextSuffix)
	if errors.Is(nextErr, fs.ErrNotExist) {
		nextErr = nil
	}
	current, err := textfile.ReadBytes(path)
	if err = cmp.Or(err, nextErr); err != nil {
		return keyFiles{}, fmt.Errorf("--cluster-key-file: %w; %s", err, advice)
	}
	return keyFiles{string(current), string(next)}, nil
}

func readRing(path string) (*ring, error) {
	files, err := readFiles(path)
	if err != nil {
		return nil, err
	}
	current, err := derive([]byte(files.current))
	if err != nil {
		return nil, fmt.Errorf("--cluster-key-file=%s: %w", path, err)
	}
	r := &ring{files: files, accepted: []*keyPair{current}}
	if strings.TrimSpace(files.next) != "" {
		next, err := derive([]byte(files.next))
		if err != nil {
			return nil, fmt.Errorf("the next key of --cluster-key-file, %s: %w", path+nextSuffix, err)
		}
		r.accepted = []*keyPair{next, current}
	}
	return r, nil
}

// choose returns the pair that a port presents to a client which has offered some protocols.
func (r *ring) choose(offered []string) *keyPair {
	for _, p := range r.accepted {
		if slices.Contains(offered, hasKey+p.id) {
			return p
		}
	}
	return r.current()
}

// Follow applies changes of the key files until ctx ends. k may be nil.
func (k *Key) Follow(ctx context.Context) error {
	if !k.Shared() {
		return nil
	}
	if info, err := os.Stat(k.file); err == nil && !info.Mode().IsRegular() { // a pipe can be read only once
		return nil
	}
	if r := k.ring.Load(); len(r.accepted) > 1 {
		k.logKeys(r)
	}
	refused := "" // why the present files are not used; each reason is one event
	for sleep.For(ctx, readInterval) {
		before := k.ring.Load()
		switch err := k.reload(); {
		case err == nil:
			if refused != "" && k.ring.Load() == before { // the files were put back
				k.logKeys(before)
			}
			refused = ""
		case err.Error() != refused:
			refused = err.Error()
			k.log.Warn("cannot use the key files; the cluster keys stay as they are", "reason", err, events.Key.Attr())
		}
	}
	return nil
}

// reload refuses files without any of the present keys, which would cut this server off. It accepts the return to an earlier key,
// which undoes a premature change.
func (k *Key) reload() error {
	old := k.ring.Load()
	if files, err := readFiles(k.file); err != nil || files == old.files {
		return err
	}
	r, err := readRing(k.file)
	if err != nil {
		return err
	}
	for i, p := range r.accepted {
		if at := slices.IndexFunc(old.accepted, func(o *keyPair) bool { return o.public.Equal(p.public) }); at >= 0 {
			r.accepted[i] = old.accepted[at] // connections are bound to it
		}
	}
	removed := slices.DeleteFunc(slices.Clone(old.accepted), func(p *keyPair) bool { return slices.Contains(r.accepted, p) })
	returns := slices.ContainsFunc(old.retired, func(o *keyPair) bool {
		return slices.ContainsFunc(r.accepted, func(p *keyPair) bool { return o.public.Equal(p.public) })
	})
	if len(removed) == len(old.accepted) && !returns {
		return fmt.Errorf("%s has a new key that was not in %[1]s%s before, so it applies at the next start: see docs/operate/security.md#change-the-cluster-key", k.file, nextSuffix)
	}
	r.retired = slices.Concat(old.retired, removed)
	k.ring.Store(r)
	for _, p := range removed {
		p.retire()
	}
	k.logKeys(r)
	k.checkModes()
	return nil
}

func (k *Key) logKeys(r *ring) {
	next := "none"
	if len(r.accepted) > 1 {
		next = r.accepted[0].id
	}
	k.log.Info("cluster keys loaded", "file", k.file, "current", r.current().id, "next", next, events.Key.Attr())
}

// Retired reports whether a connection was made with a key that has been removed since. k may be nil.
func (k *Key) Retired(certs []*x509.Certificate) bool {
	return k.Shared() && find(k.ring.Load().retired, certs) != nil && !k.In(certs)
}

// keyedConn is a connection that is closed when its key is removed.
type keyedConn struct {
	tlsconfig.Conn
	unbind func() bool
}

// bind ties a connection to the key of its handshake, if that has used one.
func (k *Key) bind(secured *tls.Conn) net.Conn {
	conn := tlsconfig.Conn{Conn: secured}
	if !k.Shared() {
		return conn
	}
	r, certs := k.ring.Load(), secured.ConnectionState().PeerCertificates
	p := cmp.Or(find(r.accepted, certs), find(r.retired, certs))
	if p == nil {
		return conn
	}
	return &keyedConn{conn, context.AfterFunc(p.valid, func() { _ = conn.Close() })}
}

func (c *keyedConn) Close() error {
	c.unbind()
	return c.Conn.Close()
}
