// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// inUTF16 returns ASCII text as PowerShell saves it.
func inUTF16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

func TestCredentialFilesOfEditors(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{"ROCKETMQ_HOME", "XDG_CONFIG_HOME", "HOME", "AppData"} {
		t.Setenv(name, home)
	}
	file := filepath.Join(home, "conf", "tools.yml")
	if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"", "accessKey: a"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var warnings strings.Builder
		if _, err := command.CredentialsOfRocketMQ(&warnings); err != nil || !strings.Contains(warnings.String(), file) {
			t.Errorf("%q: warning %q, %v", text, warnings.String(), err)
		}
	}
	for _, encode := range []func(string) string{inUTF16, func(text string) string { return "\ufeff" + text }} {
		if err := os.WriteFile(file, []byte(encode("accessKey: a\r\nsecretKey: s3\r\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := command.CredentialsOfRocketMQ(t.Output()); err != nil || got != (signing.Credentials{AccessKey: "a", SecretKey: "s3"}) {
			t.Errorf("tools.yml: key %q, secret %q, %v", got.AccessKey, got.SecretKey, err)
		}
		var out strings.Builder
		code := Run(t.Context(), strings.Fields("context set c -n 127.0.0.1:1 --access-key a --secret-key-file -"), strings.NewReader(encode("s3\r\n")), &out, &out)
		if all, err := command.ReadContexts(); code != exitOK || err != nil || all.Contexts["c"].SecretKey != "s3" {
			t.Errorf("--secret-key-file: %s, %+v, %v", out.String(), all, err)
		}
	}
}
