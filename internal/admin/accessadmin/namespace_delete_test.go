// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"fmt"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOnlyOwnUsersAndQuotasAreChosen(t *testing.T) {
	t.Parallel()
	confined := func(name, namespace string) auth.User {
		return auth.User{Name: name, Entries: auth.ConfinedEntries(namespace, auth.Admin)}
	}
	promoted, inFile := confined("promoted", "a_b"), confined("in-file", "a_b")
	promoted.Role = auth.Viewer
	inFile.File = "plain_acl.yml"
	users := []auth.User{confined("own", "a_b"), confined("longer", "a_bc"), confined("upper", "A_b"), {Name: "a_b%named"}, promoted, inFile}
	var quotas []quota.Quota
	for _, name := range []string{"own", "promoted", "a_b%named", "*"} {
		quotas = append(quotas, quota.Quota{Kind: quota.User, Name: name})
	}
	for _, name := range []string{"a_b%t", "a_b", "a_bc%t", "x%a_b%t", "%RETRY%a_b%own", "%RETRY%a_b%foreign", "*"} {
		quotas = append(quotas, quota.Quota{Kind: quota.Topic, Name: name})
	}
	for _, name := range []string{"a_b", "a"} {
		quotas = append(quotas, quota.Quota{Kind: quota.Namespace, Name: name})
	}
	h := Holdings{Namespace: "a_b", Contents: []protocol.NamespaceContents{{Topics: map[string]int64{"%RETRY%a_b%own": 0}}}}
	h.choose(users, quotas)
	const want = "[own] [promoted in-file] [user own topic a_b%t topic %RETRY%a_b%own namespace a_b]"
	if got := fmt.Sprint(h.Users, h.Remaining, h.Quotas); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
