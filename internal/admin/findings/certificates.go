// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These are the times before the end of a certificate from which it is a notice, and a warning. A CA needs more time,
// because all clients must get its successor.
const (
	certificateNotice  = 14 * 24 * time.Hour
	certificateWarning = 2 * 24 * time.Hour
	authorityNotice    = 180 * 24 * time.Hour
	authorityWarning   = 30 * 24 * time.Hour
)

// certificates adds what the servers report about their certificates.
func (j *judgement) certificates() {
	for _, r := range j.Reports {
		if severity, near := nearEnd(r.CertificateEnd, certificateNotice, certificateWarning); near {
			j.add(Certificate, severity, OfBroker, r.Addr, "doctor",
				protocol.Say("A certificate of the server at %s is valid only until %s.", r.Addr, r.CertificateEnd.UTC().Format(time.RFC3339)))
		}
		if severity, near := nearEnd(r.AuthorityEnd, authorityNotice, authorityWarning); near {
			j.add(Certificate, severity, OfCluster, j.clusterName(), "cluster ca rotate",
				protocol.Say("The cluster's CA is valid only until %s.", r.AuthorityEnd.UTC().Format(time.RFC3339)))
		}
		// This is only a notice, because many clients check no names.
		if len(r.Unnamed) > 0 {
			j.add(BadCertificate, Notice, OfBroker, r.Addr, "doctor", unnamed(r.Addr, strings.Join(r.Unnamed, ", ")))
		}
	}
}

// nearEnd reports whether the end of a certificate is a finding. end is zero if there is no certificate.
func nearEnd(end time.Time, notice, warning time.Duration) (severity Severity, near bool) {
	left := time.Until(end)
	if left < warning {
		return Warning, !end.IsZero()
	}
	return Notice, left < notice
}

func unnamed(addr, hosts string) *protocol.Phrase {
	return protocol.Say("The server at %s runs, but its certificate does not name %s. Clients that check names cannot connect.", addr, hosts)
}

// untrusted adds a server whose certificate this program has refused.
func (j *judgement) untrusted(scope Scope, addr string, fault *tls.CertificateVerificationError) {
	cause := protocol.Say("The server at %s runs, but its certificate is not accepted: %s", addr, fault.Err.Error())
	if mismatch, ok := errors.AsType[x509.HostnameError](fault.Err); ok {
		cause = unnamed(addr, mismatch.Host)
	}
	j.add(BadCertificate, Warning, scope, addr, "doctor", cause)
}

// plainLogins adds one finding for the servers that accept passwords without TLS, although nobody has chosen that.
func (j *judgement) plainLogins() {
	var clients []string
	for _, r := range j.Reports {
		if r.PlainClient != "" {
			clients = append(clients, r.PlainClient)
		}
	}
	slices.Sort(clients)
	if len(clients) > 0 {
		j.add(PlainLogins, Warning, OfCluster, j.clusterName(), "cluster ca",
			protocol.Say("A password or secret key came from %s without TLS. Give that client TLS and a new secret.",
				strings.Join(slices.Compact(clients), ", ")))
	} else if slices.ContainsFunc(j.Reports, func(r Report) bool { return r.PlainLogins }) {
		j.add(PlainLogins, Notice, OfCluster, j.clusterName(), "cluster ca",
			protocol.Say("The servers accept passwords without TLS. Set tls.server.allowPlainLogins=false, or true if you trust the network."))
	}
}
