// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestMisspelledVariableForProtectionStopsTheStart(t *testing.T) {
	t.Parallel()
	const typo = "GODDARD_TLS_SERVER_MOD=enforcing"
	server := roles{nameServer: true, broker: true}
	for name, test := range map[string]struct {
		roles          roles
		environ, flags string
		meant          string // the variable that the error names, or "" if the server starts
	}{
		"TLS":                      {server, typo, "", "GODDARD_TLS_SERVER_MODE"},
		"TLS of a proxy":           {roles{proxy: true}, typo, "-n 127.0.0.1:1", "GODDARD_TLS_SERVER_MODE"},
		"a missing underscore":     {server, "GODDARD_ACLENABLE=true", "", "GODDARD_ACL_ENABLE"},
		"the flag --auth":          {server, "GODDARD_AUHT=on", "", "GODDARD_AUTH"},
		"namespaces":               {server, "GODDARD_ENABLE_NAMESPACE=true", "", "GODDARD_ENABLE_NAMESPACES"},
		"the cluster key":          {server, "GODDARD_CLUSTER_KEYFILE=/k", "", "GODDARD_CLUSTER_KEY_FILE"},
		"no protection is wanted":  {server, "GODDARD_TLS_SERVER_MOD=permissive GODDARD_AUHT=off", "", ""},
		"access control is on":     {server, "GODDARD_AUHT=on GODDARD_ACLENABLE=true", "--auth", ""},
		"TLS is enforced":          {server, typo + " GODDARD_TLS_SERVER_MODE=enforcing", "", ""},
		"the variable is ignored":  {server, "GODDARD_AUHT=on", "--ignore-setting GODDARD_AUHT", ""},
		"another misspelling":      {server, "GODDARD_FLUSH_DISK_TYP=SYNC_FLUSH", "", ""},
		"variables of other users": {server, "GODDARD_PATH=1 GODDARD_TLS=true GODDARD_TLS_CA_FILE=c", "", ""},
	} {
		f, cmd := new(serverFlags), new(cobra.Command)
		f.addTo(cmd, test.roles)
		if err := cmd.ParseFlags(append(strings.Fields(test.flags), "--data", t.TempDir())); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		environ := strings.Fields(test.environ)
		s, err := f.load(cmd.Flags(), test.roles, environ)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		err = f.checkVariables(s, test.roles, environ)
		named := strings.Contains(fmt.Sprint(err), "rename it to "+test.meant+",")
		if (test.meant == "" && err != nil) || (test.meant != "" && !named) {
			t.Errorf("%s: %v, want an error only if %q is meant", name, err, test.meant)
		}
	}
}
