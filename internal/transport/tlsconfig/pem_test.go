// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The command in the error converts the keys of RocketMQ's guide.
func TestOldKeysAreConvertedAsAdvised(t *testing.T) {
	t.Parallel()
	if exec.Command("openssl", "list", "-providers", "-provider", "legacy").Run() != nil {
		t.Skip("needs OpenSSL 3 with its legacy provider")
	}
	dir := t.TempDir()
	run := func(line, output string) []byte {
		cmd := exec.Command("openssl", strings.Fields(line)[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		text, readErr := os.ReadFile(filepath.Join(dir, output))
		if err != nil || readErr != nil {
			t.Fatalf("%s: %v, %v: %s", line, err, readErr, out)
		}
		return text
	}
	run("openssl ecparam -genkey -name prime256v1 -noout -out PLAIN", "PLAIN")
	for _, scheme := range []string{"PBE-SHA1-RC4-128", "PBE-SHA1-3DES", "PBE-MD5-DES"} {
		old := run("openssl pkcs8 -topk8 -provider legacy -provider default -in PLAIN -out OLD -passout pass:123456 -v1 "+scheme, "OLD")
		_, err := decryptKey(old, "123456")
		if err == nil || !strings.Contains(err.Error(), "before PBES2") {
			t.Fatalf("%s: got %v", scheme, err)
		}
		advice := strings.Split(err.Error(), "'")[1]
		if _, err := decryptKey(run(advice+" -passin pass:123456 -passout pass:123456", "NEW"), "123456"); err != nil {
			t.Errorf("%s: %v", scheme, err)
		}
	}
}
