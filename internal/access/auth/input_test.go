// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestEntryWithoutAddressesHasAnEmptyList(t *testing.T) {
	t.Parallel()
	u := User{Name: "shop", Entries: []Entry{{Resource: Every(Topic), Actions: Pub}}}
	if text, err := json.Marshal(u.JavaACL()); err != nil || !strings.Contains(string(text), `"sourceIps":[]`) {
		t.Errorf("%s, %v", text, err)
	}
}

func TestHugeACLFilesAreNotDecoded(t *testing.T) {
	t.Parallel()
	for want, text := range map[string]string{
		"the limit is":        "accounts: [" + strings.Repeat("1,", 1<<20) + "]",
		"more than 1000 keys": strings.Repeat("a: 1\n", 5000),
	} {
		if _, err := ParsePlain("f", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %.300v, want %q", err, want)
		}
	}
}
