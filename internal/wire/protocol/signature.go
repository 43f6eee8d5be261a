// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/header"
)

// Names of the extFields of a signed request (RocketMQ: SessionCredentials).
const (
	FieldAccessKey     = "AccessKey"
	FieldSecurityToken = "SecurityToken"
	FieldSignature     = "Signature"
)

// Signature returns the signature of a request: the HMAC-SHA1 of the values of all extFields, sorted by name, and the body.
// The field Signature is left out (RocketMQ: AclUtils.calSignature).
func Signature(secretKey string, fields header.Fields, body []byte) string {
	sorted := slices.Clone(fields)
	slices.SortStableFunc(sorted, func(a, b header.Field) int { return bytes.Compare(a.Key, b.Key) })
	mac := hmac.New(sha1.New, []byte(secretKey))
	for _, f := range sorted {
		if string(f.Key) != FieldSignature {
			mac.Write(f.Value)
		}
	}
	mac.Write(body)
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
