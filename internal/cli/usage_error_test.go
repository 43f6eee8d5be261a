// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"bytes"
	"strings"
	"testing"
)

func TestExitCodesOfInvalidArguments(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]int{
		"acl check shop Publish Topic:orders":          exitUsage,
		"acl check shop Pub orders":                    exitUsage,
		"acl check shop Pub Topic:orders --from far":   exitUsage,
		"acl grant shop":                               exitUsage,
		"acl revoke shop --resource Topic:orders":      exitUsage,
		"user rotate shop --grace -1h":                 exitUsage,
		"acl grant shop --produce Topic:orders":        exitUsage,
		"acl grant shop --deny --consume Topic:orders": exitUsage,
		"acl grant shop --group a.b":                   exitUsage,
		"acl check shop Pub Topic:Topic:orders":        exitUsage,
		"quota set --topic orders --connections 1":     exitUsage,
		"cluster rebalance --replicas 0":               exitUsage,
		"user create a:b":                              exitUsage,
		"cluster export --broker a":                    exitUsage,
		"user update shop":                             exitUsage,
		"user import":                                  exitUsage,
		"quota set --messages 1":                       exitUsage,
		"quota set --user shop":                        exitUsage,
		"audit --max 0":                                exitUsage,
		"audit --from never":                           exitUsage,

		// As in earlier releases.
		"consume orders --max -1": exitFailed,
		"config set flush":        exitFailed,
	} {
		var out, errOut bytes.Buffer
		code := Run(t.Context(), append(strings.Fields(args), "-n", "127.0.0.1:0"), nil, &out, &errOut)
		if code != want || out.Len() > 0 || strings.Contains(errOut.String(), "127.0.0.1:0") {
			t.Errorf("%s: exit code %d, want %d; printed %q, error %q", args, code, want, out.String(), errOut.String())
		}
	}
}
