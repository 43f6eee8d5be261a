// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"log/slog"
	"math/big"
	"os"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/transport/identity"
	"github.com/goddard-mq/goddard/internal/transport/resolve"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Config is the configuration of a Key.
type Config struct {
	File string // with the shared key; "": no key
	// Optional accepts and uses connections to servers without the key, so that a running cluster can get one.
	Optional bool
	// TLS is used for all connections without the key. nil: they are plain.
	TLS    *tlsconfig.Endpoint
	Dialer resolve.Dialer // nil: that of the real machine
	Logger *slog.Logger   // nil: nothing is logged
}

// Key secures the connections of a server: with the shared key of its cluster if it has one, otherwise as Config.TLS does. A nil *Key is
// valid: servers then connect to each other without TLS, and nothing is refused.
type Key struct {
	file     string
	ring     vsync.Pointer[ring] // nil without a shared key
	dialer   resolve.Dialer      // see Config
	checker  *identity.Checker   // see SetChecker
	tls      *tlsconfig.Endpoint
	optional bool
	log      *slog.Logger

	failed  faultlog.Fault // connections to other servers
	refused faultlog.Fault // connections with another key
	missing faultlog.Fault // requests without a key
}

// SetChecker makes new connections check which server they have reached. It is called before the first one is opened. k must not be nil.
func (k *Key) SetChecker(c *identity.Checker) { k.checker = c }

// keyPair is what is derived from a shared key.
type keyPair struct {
	cert   tls.Certificate
	public ed25519.PublicKey
	id     string // names the key in handshakes and logs; no secret

	valid  context.Context // ends when the key is removed from the files
	retire context.CancelFunc
}

// minSize is the minimum length of a shared key. Who connects to a server can try keys offline, so it must be random.
const minSize = 32

const advice = "create a key with 'goddard key create FILE', and use the same file on all servers of the cluster"

// Open reads the shared key. It returns nil if the configuration has no file, no TLS and no dialer.
func Open(cfg Config) (*Key, error) {
	switch {
	case cfg.File == "" && cfg.TLS == nil && cfg.Dialer == nil:
		return nil, nil
	case cfg.File == "":
		return &Key{tls: cfg.TLS, dialer: cfg.Dialer}, nil
	}
	r, err := readRing(cfg.File)
	if err != nil {
		return nil, err
	}
	k := &Key{file: cfg.File, optional: cfg.Optional, tls: cfg.TLS, dialer: cfg.Dialer, log: cfg.Logger}
	k.ring.Store(r)
	if k.log == nil {
		k.log = slog.New(slog.DiscardHandler)
	}
	k.checkModes()
	return k, nil
}

func (k *Key) checkModes() {
	for _, file := range []string{k.file, k.file + nextSuffix} {
		if info, err := os.Stat(file); err == nil && info.Mode().Perm()&0o004 != 0 {
			k.log.Warn("all users of this machine can read the cluster key: change the mode of its file to 0600", "file", file)
		}
	}
}

// derive returns the key pair of a key file. The encoding of the file does not change it.
func derive(file []byte) (*keyPair, error) {
	text, err := textfile.Decode(file)
	if err != nil {
		return nil, err
	}
	shared := bytes.TrimSpace(text)
	if len(shared) < minSize {
		return nil, fmt.Errorf("the key has %d characters, want at least %d; %s", len(shared), minSize, advice)
	}
	seed, err := hkdf.Key(sha256.New, shared, nil, "goddard cluster key", ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	private := ed25519.NewKeyFromSeed(seed)
	k := &keyPair{public: private.Public().(ed25519.PublicKey)}
	sum := sha256.Sum256(k.public)
	k.id = hex.EncodeToString(sum[:6])
	k.valid, k.retire = context.WithCancel(context.Background())
	// Only the public key of a certificate is checked. So clocks and names do not matter.
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, k.public, private)
	if err != nil {
		return nil, err
	}
	k.cert = tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
	return k, nil
}

// Shared reports whether there is a shared key. k may be nil.
func (k *Key) Shared() bool { return k != nil && k.ring.Load() != nil }

// TLS returns the TLS of connections without the key, or nil. k may be nil.
func (k *Key) TLS() *tlsconfig.Endpoint {
	if k == nil {
		return nil
	}
	return k.tls
}

// In reports whether the peer of a TLS connection has the key. The handshake has proved that it has the private key of its certificate.
// k may be nil.
func (k *Key) In(certs []*x509.Certificate) bool {
	return k.Shared() && find(k.ring.Load().accepted, certs) != nil
}

// find returns the pair that the peer of a TLS connection has, or nil.
func find(pairs []*keyPair, certs []*x509.Certificate) *keyPair {
	for _, p := range pairs {
		if len(certs) > 0 && p.public.Equal(certs[0].PublicKey) {
			return p
		}
	}
	return nil
}
