// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package ca

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// server is a Service whose names and clock a test can change.
type server struct {
	*Service
	t      *testing.T
	hosts  []string
	offset time.Duration
	format int
}

func newServer(t *testing.T, store *metadata.Store) *server {
	s := &server{t: t, hosts: []string{"mq1:9876"}, format: dataformat.Current}
	s.Service = New(Deps{
		Metadata: store,
		Now:      func() time.Time { return time.Now().Add(s.offset) },
		Logger:   slog.New(slog.DiscardHandler),
		Format:   func() int { return s.format },
		Hosts:    func() []string { return append([]string(nil), s.hosts...) },
	})
	return s
}

// inVirtualTime runs a test with a server whose cluster has a CA.
func inVirtualTime(t *testing.T, test func(*testing.T, *server)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, metadata.InMemory())
		check(t, s.create(t.Context()))
		test(t, s)
	})
}

func (s *server) leaf() *x509.Certificate {
	s.t.Helper()
	pair, err := s.Certificate(nil)
	check(s.t, err)
	return pair.Leaf
}

// verify returns the error of a client that trusts some CAs, and connects to a host.
func (s *server) verify(trusted []protocol.Authority, host string) error {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte((&protocol.CAStatus{Authorities: trusted}).PEM()))
	links := x509.NewCertPool()
	chain := s.chain()
	for _, link := range chain[1:] {
		links.AddCert(link)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: links, DNSName: host})
	return err
}

// chain returns the certificates that the server sends.
func (s *server) chain() []*x509.Certificate {
	pair, err := s.Certificate(nil)
	check(s.t, err)
	chain, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	check(s.t, err)
	return chain
}

// replace takes both steps of a replacement.
func (s *server) replace() {
	check(s.t, s.Begin(s.t.Context()))
	check(s.t, s.Finish(s.t.Context(), s.Public()[1].ID))
}

func TestCertificateHasTheNamesOfItsServer(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *server) {
		s.hosts = []string{"MQ1.example.:9876", "[2001:db8::1%eth0]:1", "10.0.0.1", "0.0.0.0:1", "", "größe", "my_pod"}
		for _, host := range []string{"mq1.example", "2001:db8::1", "10.0.0.1", "my_pod", "localhost", "127.0.0.1", "::1"} {
			check(t, s.verify(s.Public(), host))
		}
		for _, host := range []string{"0.0.0.0", "balancer"} {
			if s.verify(s.Public(), host) == nil {
				t.Errorf("the certificate names %s", host)
			}
		}
		s.hosts = append(s.hosts, "balancer:9880")
		check(t, s.verify(s.Public(), "balancer"))

		for i := range 3 * maxIssued {
			local := &net.TCPAddr{IP: net.IPv4(192, 0, 2, byte(i)), Port: 9876}
			pair, err := s.Certificate(local)
			check(t, err)
			check(t, pair.Leaf.VerifyHostname(local.IP.String()))
		}
		if len(s.issued) > maxIssued {
			t.Errorf("the server keeps %d certificates", len(s.issued))
		}
	})
}

func TestCertificateIsRenewedUntilTheCAExpires(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *server) {
		trusted := s.Public()
		serials := map[string]bool{}
		for range 365 {
			check(t, s.verify(trusted, "mq1"))
			if left := time.Until(s.leaf().NotAfter); left < certificateLife-renewAfter {
				t.Fatalf("the certificate has only %s left", left)
			}
			serials[s.leaf().SerialNumber.String()] = true
			time.Sleep(day)
		}
		if len(serials) != 13 {
			t.Errorf("the server had %d certificates in a year, want 13", len(serials))
		}

		old := s.leaf()
		time.Sleep(time.Until(s.End()) - time.Hour) // No client connects for years.
		check(t, s.verify(trusted, "mq1"))
		if s.HasIssued(old) || !s.HasIssued(s.leaf()) {
			t.Error("want only the new certificate to be accepted")
		}
		time.Sleep(2 * time.Hour)
		if invalid, _ := errors.AsType[x509.CertificateInvalidError](s.verify(trusted, "mq1")); invalid.Reason != x509.Expired {
			t.Errorf("after the end of the CA: %v", s.verify(trusted, "mq1"))
		}

		// The next CA takes over without Finish.
		check(t, s.Begin(t.Context()))
		check(t, s.verify(s.Public(), "mq1"))
	})
}

func TestCertificateFromAWrongClockIsReplaced(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *server) {
		for _, offset := range []time.Duration{400 * day, -400 * day} {
			s.offset = offset
			s.leaf()
			s.offset = 0
			check(t, s.verify(s.Public(), "mq1"))
		}
	})
}

func TestReplacement(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *server) {
		ctx, other := t.Context(), newServer(t, s.d.Metadata)
		old := s.Public()
		check(t, other.create(ctx))
		if err := s.Finish(ctx, "unknown"); !errors.Is(err, ErrNotNext) {
			t.Errorf("Finish before Begin: %v", err)
		}
		check(t, s.Begin(ctx))
		both := s.Public()
		check(t, other.Begin(ctx))
		if now := other.Public(); len(now) != 2 || now[0].ID != old[0].ID || now[1].ID != both[1].ID {
			t.Fatalf("a repetition has changed the CAs from %v to %v", both, now)
		}
		check(t, other.verify(old, "mq1"))
		before := other.leaf()

		for range 2 {
			check(t, s.Finish(ctx, both[1].ID))
		}
		check(t, other.verify(both, "mq1"))
		check(t, other.verify(old, "mq1"))
		if s.HasIssued(before) || len(s.Public()) != 1 {
			t.Error("the old CA is still in use")
		}
	})
}

func TestClientsSurviveSeveralReplacements(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *server) {
		files := [][]protocol.Authority{s.Public()} // has what the clients of each CA trust, the newest first
		for range maxLinks + 1 {
			thief := newServer(t, metadata.InMemory())
			e, _ := s.d.Metadata.Get(metadata.Authority, entryKey)
			_, err := thief.d.Metadata.Change(t.Context(), metadata.Put(e.Kind, e.Key, e.Value))
			check(t, err)

			s.replace()
			files = slices.Insert(files, 0, s.Public())
			for age, trusted := range files {
				if err := s.verify(trusted, "mq1"); (err == nil) != (age <= maxLinks) {
					t.Errorf("a client that has missed %d replacements: %v", age, err)
				}
			}
			if thief.verify(s.Public(), "mq1") == nil || s.HasIssued(thief.leaf()) {
				t.Error("the old key still counts for those who trust only the new CA")
			}
		}
	})
}

func TestExpiredLinksAreNotSent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *server) {
		s.replace()
		time.Sleep(authorityLife - 100*day)
		s.replace()
		time.Sleep(200 * day)
		check(t, s.verify(s.Public(), "mq1"))
		if chain := s.chain(); len(chain) != 2 {
			t.Errorf("the chain has %d certificates, want the server's and one link", len(chain))
		}
	})
}

// limitChains turns the CA into one of Goddard 1.5.0, which allows no other CA below it.
func (s *server) limitChains() {
	_, err := s.update(s.t.Context(), func(e entry) (*entry, error) {
		a, err := e.Current.parse()
		check(s.t, err)
		a.cert.MaxPathLen, a.cert.MaxPathLenZero = 0, true
		e.Current.Certificate, err = x509.CreateCertificate(rand.Reader, a.cert, a.cert, a.cert.PublicKey, a.key)
		return &e, err
	})
	check(s.t, err)
}

func TestSuccessorsOfALimitedCA(t *testing.T) {
	for format, keepsName := range map[int]bool{dataformat.V10: false, dataformat.V11: true} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, s *server) {
				s.format = format
				s.limitChains()
				name := s.leaf().Issuer.CommonName
				for range 3 {
					before := s.Public()
					s.replace()
					check(t, s.verify(s.Public(), "mq1"))
					check(t, s.verify(append(before, s.Public()...), "mq1"))
					if got := s.leaf().Issuer.CommonName; (got == name) != keepsName {
						t.Errorf("%q is the successor of %q", got, name)
					}
					if chain := s.chain(); len(chain[1].AuthorityKeyId) == 0 || len(chain[0].AuthorityKeyId) == 0 {
						t.Error("clients cannot tell CAs of one name apart")
					}
				}
			})
		})
	}
}

func TestOnlyANewClusterHasItsCAFromTheStart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, later *server) {
		founder := newServer(t, metadata.InMemory())
		ops, err := founder.FirstEntries()
		check(t, err)
		_, err = founder.d.Metadata.Change(t.Context(), ops...)
		check(t, err)
		for range 2 {
			if !founder.FromTheStart() || later.FromTheStart() {
				t.Errorf("FromTheStart is %t in a new cluster, and %t in another", founder.FromTheStart(), later.FromTheStart())
			}
			founder.replace()
			later.replace()
		}
		if ops, err := later.FirstEntries(); len(ops) > 0 || err != nil {
			t.Errorf("a server with a CA offers another one (%v)", err)
		}
	})
}

func TestPublicPartHasNoPrivateKey(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *server) {
		check(t, s.Begin(t.Context()))
		e, _ := s.d.Metadata.Get(metadata.Authority, entryKey)
		var value entry
		check(t, e.Decode(&value))
		public, err := json.Marshal(s.Public())
		check(t, err)
		for _, key := range [][]byte{value.Current.Key, value.Next.Key} {
			if text, _ := json.Marshal(key); strings.Contains(string(public), strings.Trim(string(text), `"`)) {
				t.Errorf("a key is in %s", public)
			}
		}
		if metadata.Public(metadata.Authority) {
			t.Error("clients may get the entry")
		}
	})
}

func TestWithoutAUsableCA(t *testing.T) {
	t.Parallel()
	for _, value := range []any{nil, "text", entry{}, entry{Current: stored{Certificate: []byte{1}, Key: []byte{2}}}} {
		s := newServer(t, metadata.InMemory())
		if value != nil {
			_, err := s.d.Metadata.Change(t.Context(), metadata.Put(metadata.Authority, entryKey, value))
			check(t, err)
		} else if err := s.Begin(t.Context()); !errors.Is(err, ErrNoCA) {
			t.Errorf("Begin: %v", err)
		}
		if pair, err := s.Certificate(nil); pair != nil || err != nil || s.Public() != nil || !s.End().IsZero() {
			t.Errorf("%v: the server has a certificate or a CA (%v)", value, err)
		}
	}
}
