// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The signatures were calculated by RocketMQ's Java client.
func TestSignature(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/acl_signature.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors []struct {
		Fields                  map[string]string
		Body, Secret, Signature string
	}
	if err := json.Unmarshal(text, &vectors); err != nil {
		t.Fatal(err)
	}
	for _, v := range vectors {
		fields := header.Fields{{Key: []byte(protocol.FieldSignature), Value: []byte("is left out")}}
		for key, value := range v.Fields {
			fields.Add(key, value)
		}
		if got := protocol.Signature(v.Secret, fields, []byte(v.Body)); got != v.Signature {
			t.Errorf("%v, body %q: signature %s, want %s", v.Fields, v.Body, got, v.Signature)
		}
	}
	if len(vectors) == 0 {
		t.Error("no vectors")
	}
}
