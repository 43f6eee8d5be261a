// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"
)

// Config is the configuration of an Endpoint.
type Config struct {
	Settings Settings
	// GRPCCert and GRPCKey are the files of another certificate for gRPC clients.
	GRPCCert, GRPCKey string
	GRPCPassword      string // of GRPCKey
	// ExpectsIssuer is true if the server belongs to a cluster that has its own CA, or will get one.
	ExpectsIssuer bool
	// Refused, if set, is called for each connection that lacks TLS or an accepted certificate. It must not block.
	Refused func(addr string, reason error)
	// Interval is the shortest time between two checks for changed files. 0 means 1 s.
	Interval time.Duration
	Logger   *slog.Logger // nil: nothing is logged
}

// Endpoint is the TLS of a server process. It is safe for concurrent use. A nil *Endpoint is valid, and has no TLS.
type Endpoint struct {
	cfg Config
	policy
	warnings []string

	serverPair, clientPair, grpcPair *watched[tls.Certificate] // nil: not configured
	clientRoots, serverRoots         *watched[x509.CertPool]   // that sign the certificates of clients, of other servers
	generated                        func() (*tls.Certificate, error)
	issuer                           Issuer // nil: there is none

	pairs map[string]*watched[tls.Certificate] // all certificates, by their use in the metric
}

// Issuer is the CA of a cluster, which signs the certificate of each server that has none in a file.
type Issuer interface {
	// Certificate returns the certificate for a connection that has arrived at local, or nil if there is no CA yet.
	// local is nil for a connection that this server opens.
	Certificate(local net.Addr) (*tls.Certificate, error)
	// HasIssued reports whether a certificate is valid, and belongs to a server of the cluster.
	HasIssued(*x509.Certificate) bool
	// End returns when the CA expires, or the zero time if there is none.
	End() time.Time
}

// SetIssuer is called before any connection is accepted.
func (e *Endpoint) SetIssuer(i Issuer) { e.issuer = i }

// Open reads the files that the settings name. A file that cannot be used is an error if a setting asks for protection, and otherwise
// a warning.
func Open(cfg Config) (*Endpoint, error) {
	cfg.Interval = cmp.Or(cfg.Interval, time.Second)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	e, s := &Endpoint{cfg: cfg, generated: sync.OnceValues(generate)}, &cfg.Settings
	var err error
	if e.grpcPair, err = e.watchPair(file{"tlsCertPath or --grpc-cert-file", cfg.GRPCCert}, file{"tlsKeyPath or --grpc-key-file", cfg.GRPCKey}, cfg.GRPCPassword); err != nil {
		return nil, err
	}
	e.policy, err = s.policy()
	e.warnings = s.doubts(e.policy, cfg.ExpectsIssuer)
	if err = errors.Join(err, e.openFiles()); err != nil {
		if len(s.protections()) > 0 {
			return nil, err
		}
		for line := range strings.Lines(err.Error()) {
			e.warnings = append(e.warnings, "ignored for TLS: "+strings.TrimSpace(line))
		}
	}
	e.pairs = map[string]*watched[tls.Certificate]{"server": e.serverPair, "client": e.clientPair, "grpc": e.grpcPair}
	e.warnings = append(e.warnings, e.expiryWarnings()...)
	return e, nil
}

func (e *Endpoint) openFiles() error {
	var faults [4]error
	s := &e.cfg.Settings
	e.serverPair, faults[0] = e.watchPair(file{"tls.server.certPath", s.ServerCert}, file{"tls.server.keyPath", s.ServerKey}, s.ServerPass)
	if e.authClient {
		e.clientRoots, faults[1] = e.watchRoots(file{"tls.server.trustCertPath", s.ServerTrust})
	}
	if e.dials {
		e.clientPair, faults[2] = e.watchPair(file{"tls.client.certPath", s.ClientCert}, file{"tls.client.keyPath", s.ClientKey}, s.ClientPass)
	}
	if e.dials && e.authServer {
		e.serverRoots, faults[3] = e.watchRoots(file{"tls.client.trustCertPath", s.ClientTrust})
	}
	return errors.Join(faults[:]...)
}

// watchPair returns nil without files. The result is also usable with an error: it has a value as soon as the files are valid.
func (e *Endpoint) watchPair(cert, key file, password string) (*watched[tls.Certificate], error) {
	switch {
	case cert.path == "" && key.path == "":
		return nil, nil
	case cert.path == "" || key.path == "":
		return nil, fmt.Errorf("%s and %s are needed together", cert.setting, key.setting)
	}
	w := &watched[tls.Certificate]{files: []file{cert, key}, interval: e.cfg.Interval, log: e.cfg.Logger, accept: keepValid, doubt: expiryWarning,
		parse: func(texts [][]byte) (*tls.Certificate, error) { return parsePair(texts[0], texts[1], password) }}
	_, err := w.load()
	return w, err
}

// watchRoots is like watchPair.
func (e *Endpoint) watchRoots(f file) (*watched[x509.CertPool], error) {
	if f.path == "" {
		return nil, nil
	}
	w := &watched[x509.CertPool]{files: []file{f}, interval: e.cfg.Interval, log: e.cfg.Logger,
		parse: func(texts [][]byte) (*x509.CertPool, error) { return parseAuthorities(texts[0]) }}
	_, err := w.load()
	return w, err
}

// Warnings returns a sentence for each problem that Open has found, and that is no error.
func (e *Endpoint) Warnings() []string { return e.warnings }

// Mode returns which connections the ports accept.
func (e *Endpoint) Mode() Mode {
	if e == nil {
		return Disabled
	}
	return e.mode
}

// PlainLogins returns the value of tls.server.allowPlainLogins. It is LoginsAllowed by default if TLS is disabled.
func (e *Endpoint) PlainLogins() PlainLogins { return e.logins }

// String describes what the ports accept.
func (e *Endpoint) String() string {
	text := map[Mode]string{Permissive: "optional", Enforcing: "required", Disabled: "disabled"}[e.Mode()]
	if e.Mode() == Disabled {
		return text
	}
	if e.clientAuth == requiredCertificate {
		text += ", with client certificates"
	}
	switch {
	case e.HasOwnCertificate():
		return text + "; certificate " + e.cfg.Settings.ServerCert
	case e.cfg.ExpectsIssuer || !e.AuthorityEnd().IsZero():
		return text + "; 'goddard cluster ca' prints the CA for clients"
	}
	return text + "; the certificate is self-signed"
}

// HasOwnCertificate reports whether the certificate of the ports is from a file.
func (e *Endpoint) HasOwnCertificate() bool { return e.serverPair.get() != nil }

// AuthorityEnd returns when the cluster's CA expires, or the zero time if this server uses none.
func (e *Endpoint) AuthorityEnd() time.Time {
	if e.issuer == nil || e.HasOwnCertificate() {
		return time.Time{}
	}
	return e.issuer.End()
}

// certificate returns the certificate of the ports: the one in the files, or one from the cluster's CA, or a self-signed
// one. See Issuer for local.
func (e *Endpoint) certificate(local net.Addr) (*tls.Certificate, error) {
	if pair := e.serverPair.get(); pair != nil {
		return pair, nil
	}
	if e.issuer != nil {
		if pair, err := e.issuer.Certificate(local); pair != nil || err != nil {
			return pair, err
		}
	}
	return e.generated()
}

// isOwn reports whether a peer has presented the certificate of this server, or one from the cluster's CA. The handshake
// proves that the peer has its key, too. So the peer is a server, and the names and uses in the certificate do not matter.
func (e *Endpoint) isOwn(certs []*x509.Certificate) bool {
	if len(certs) == 0 {
		return false
	}
	if e.issuer != nil && e.issuer.HasIssued(certs[0]) {
		return true
	}
	own, err := e.certificate(nil)
	return err == nil && bytes.Equal(certs[0].Raw, own.Certificate[0])
}

// verify checks the chain of a peer. Without roots, those of the system are used. Without a name, none is checked.
func verify(certs []*x509.Certificate, roots *x509.CertPool, name string, usage x509.ExtKeyUsage) error {
	options := x509.VerifyOptions{Roots: roots, DNSName: name, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	for _, cert := range certs[1:] {
		options.Intermediates.AddCert(cert)
	}
	_, err := certs[0].Verify(options)
	return err
}
