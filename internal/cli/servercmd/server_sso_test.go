// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/command"
)

func TestSignOnFlags(t *testing.T) {
	t.Parallel()
	const complete = "--oidc-issuer=https://login.test --oidc-client-id=mq --oidc-client-secret-file=secret " +
		"--oidc-session-key-file=key --oidc-console-url=https://mq.test --oidc-admins=ops "
	for _, row := range []struct{ args, environ, fault string }{
		{complete, "GODDARD_OIDC_SERVICE_HOST=set-by-kubernetes", ""},
		{"--oidc-issuer=https://login.test", "", "also needs --oidc-client-id"},
		{"--oidc-issuer=https://login.test", "", "one of --oidc-admins"},
		{"", "GODDARD_OIDC_ADMINS=ops", "also needs --oidc-issuer"},
		{complete, "GODDARD_OIDC_AUDIENSE=api", "GODDARD_OIDC_AUDIENSE"},
		{complete, "GODDARD_OIDC_CLIENT_SECRET=hidden", "GODDARD_OIDC_CLIENT_SECRET"},
		{complete + "--oidc-issuer=http://login.test", "", "want https://"},
		{complete + "--oidc-issuer=https://mq:hidden@login.test", "", "want https://"},
		{complete + "--oidc-console-url=mq.test", "", "want https://"},
		{complete + "--oidc-viewers=staff,", "", "empty value"},
		{complete + "--oidc-session-time=0", "", "1m to 168h"},
		{complete + "--console=false", "", "needs the console"},
	} {
		r := roles{nameServer: true, broker: true, console: true}
		f, cmd := new(serverFlags), new(cobra.Command)
		f.addTo(cmd, r)
		if err := cmd.Flags().Parse(append(strings.Fields(row.args), "--data", t.TempDir())); err != nil {
			t.Fatal(err)
		}
		s, err := f.load(cmd.Flags(), r, strings.Fields(row.environ))
		if row.fault == "" {
			if err != nil || s.node.Console.SSO == nil {
				t.Errorf("%v: single sign-on is off: %v", row, err)
			}
			continue
		}
		_, isUsage := errors.AsType[command.UsageError](err)
		if !isUsage || !strings.Contains(err.Error(), row.fault) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%v: %v", row, err)
		}
	}
}
