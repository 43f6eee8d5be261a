// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/signing"
)

func TestForgottenFlagKeepsAccessControl(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	g := startGuarded(t, "--auth", "--data", data)
	output := g.stdout.String() + g.stderr.String()
	if strings.Contains(output, g.admin.SecretKey) || strings.Contains(output, g.password()) {
		t.Errorf("the log has a secret:\n%s", output)
	}
	if info, err := os.Stat(filepath.Join(data, "admin.key")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file of the first key: %v, %v", info, err)
	}
	g.do("topic create orders")
	restart := func(flags ...string) {
		g.signal(t, syscall.SIGTERM)
		g.process = start(t, append(quiet(t, "server", "--data", data, "--set", "brokerName="+sweptBroker), flags...)...)
	}
	restart()
	g.do("produce orders m")
	g.expect(signing.Credentials{}, "produce orders m", false, "GODDARD_ACCESS_KEY")
	restart("--auth=off")
	g.expect(signing.Credentials{}, "produce orders m", true, "")
}
