// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"math"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestImportRefusesABodyThatClientsCannotUnpack(t *testing.T) {
	t.Parallel()
	im := Importer{limit: math.MaxInt}
	body := make([]byte, message.DefaultMaxDecompressed+1)
	if err := im.Check(t.Context(), &FileMessage{Body: body[1:]}); err != nil {
		t.Errorf("a body at the limit: %v", err)
	}
	if err := im.Check(t.Context(), &FileMessage{Body: body}); err == nil || !strings.Contains(err.Error(), "clients unpack at most") {
		t.Errorf("a body above the limit: %v", err)
	}
}
