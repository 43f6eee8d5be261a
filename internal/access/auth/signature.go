// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"hash"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// secret verifies signatures with one secret key, without allocating memory.
type secret struct {
	text    string
	signers sync.Pool
	id      string // see keyID
	index   int    // in User.Keys
	actor   activity.Actor
}

type signer struct {
	mac     hash.Hash
	order   []int32 // of the fields
	content []byte
	sum     [sha1.Size]byte
	encoded [28]byte
}

func newSecret(text string, index int) *secret {
	s := &secret{text: text, id: keyID(text), index: index}
	s.signers.New = func() any { return &signer{mac: hmac.New(sha1.New, []byte(text))} }
	return s
}

// unsignedFields are sent without being signed by some clients: Java up to 4.9.3, and Go. They select nothing that needs a right.
var unsignedFields = [...]string{"_UNIQUE_KEY_QUERY", protocol.FieldSecurityToken}

// maxKeptContent is the size of the largest buffer of a signer that is reused, bytes.
const maxKeptContent = 64 << 10

// signs reports whether a request has the signature of this key, see protocol.Signature.
func (s *secret) signs(fields header.Fields, body, signature []byte) bool {
	w := s.signers.Get().(*signer)
	w.order = w.order[:0]
	for i := range fields {
		if string(fields[i].Key) != protocol.FieldSignature {
			w.order = append(w.order, int32(i))
		}
	}
	slices.SortStableFunc(w.order, func(a, b int32) int {
		x, y := fields[a].Key, fields[b].Key
		if len(x) > 0 && len(y) > 0 && x[0] != y[0] { // the names of a send have one letter
			return int(x[0]) - int(y[0])
		}
		return bytes.Compare(x, y)
	})
	ok := w.matches(fields, "", body, signature)
	for _, name := range unsignedFields {
		if ok {
			break
		}
		if _, present := fields.Get(name); present {
			ok = w.matches(fields, name, body, signature)
		}
	}
	if cap(w.content)+cap(w.order) <= maxKeptContent {
		s.signers.Put(w)
	}
	return ok
}

func (w *signer) matches(fields header.Fields, without string, body, signature []byte) bool {
	w.content = w.content[:0]
	for _, i := range w.order {
		if without == "" || string(fields[i].Key) != without {
			w.content = append(w.content, fields[i].Value...)
		}
	}
	w.mac.Reset()
	w.mac.Write(w.content)
	w.mac.Write(body)
	base64.StdEncoding.Encode(w.encoded[:], w.mac.Sum(w.sum[:0]))
	return hmac.Equal(w.encoded[:], signature)
}

// signsText reports whether sum is the HMAC of a text with this key. gRPC clients sign their time.
func (s *secret) signsText(text string, sum []byte) bool {
	w := s.signers.Get().(*signer)
	defer s.signers.Put(w)
	w.content = append(w.content[:0], text...)
	w.mac.Reset()
	w.mac.Write(w.content)
	return hmac.Equal(w.mac.Sum(w.sum[:0]), sum)
}
