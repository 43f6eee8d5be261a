// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "time"

// These requests go to a name server, and only Goddard has them. Each response has a CAStatus as its body, in JSON.
const (
	GetCA    int32 = 907400
	ChangeCA int32 = 907401
)

// ChangeCAHeader is the header of CHANGE_CA.
type ChangeCAHeader struct {
	Action string `header:"action,required"` // is BeginCA or FinishCA
	Next   string `header:"next,omitempty"`  // is the Authority.ID of the next CA, for FinishCA
}

// These are the steps in which a CA is replaced.
const (
	BeginCA  = "begin"
	FinishCA = "finish"
)

// CAStatus describes the certificate authority (CA) of a cluster, as one server knows it.
type CAStatus struct {
	// Authorities has the current CA, and during a replacement also the next one.
	Authorities []Authority `json:"authorities"`
	// Missing is the reason why there are no Authorities.
	Missing string `json:"missing,omitempty"`
	// OwnCertificate is true if the server presents a certificate from a file, and not one from the CA.
	OwnCertificate bool `json:"ownCertificate,omitempty"`
	// NoTLS is true if the server accepts no clients with TLS.
	NoTLS bool `json:"noTLS,omitempty"`
}

// Authority is the public part of a CA.
type Authority struct {
	ID          string    `json:"id"`          // is the SHA-256 fingerprint of the certificate, in hexadecimal
	Certificate string    `json:"certificate"` // is in PEM
	NotAfter    time.Time `json:"notAfter"`
}

// PEM returns the certificates that clients should trust.
func (s *CAStatus) PEM() (text string) {
	for _, a := range s.Authorities {
		text += a.Certificate
	}
	return text
}
