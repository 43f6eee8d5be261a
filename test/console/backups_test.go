// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// inEachLanguage opens a page until it has a text, in English and in Chinese.
func (b *browser) inEachLanguage(name, path, english, chinese string) {
	for lang, text := range map[string]string{"en": english, "zh": chinese} {
		b.until(`(document.cookie = "lang=` + lang + `; path=/") !== ""`)
		b.show(1360, 800, "light")
		b.open(path)
		b.find("main", text)
		if os.Getenv("SCREENSHOTS") != "" {
			b.screenshot(name+"-"+lang, false)
			b.show(390, 844, "dark")
			b.screenshot(name+"-phone-"+lang, false)
		}
	}
}

func TestBackupsAndTopicSizes(t *testing.T) {
	var body strings.Builder // It is random, so that it still has some KiB in the tiered store.
	for body.Len() < 3000 {
		body.WriteString(rand.Text())
	}
	s := startServer(t, nil, "--set", "backupURL=file://"+t.TempDir(), "--set", "backupInterval=2s", "--set", "backupKeep=3",
		"--set", "tieredStoreURL=file://"+t.TempDir(), "--set", "tieredUploadDelay=100")
	for _, args := range [][]string{
		{"topic", "create", "orders", "-a", "tiered.local.time=1"}, {"topic", "create", "empty"}, {"produce", "orders", body.String()[:3000]},
	} {
		if out, err := exec.Command(binary(), append(args, "-n", s.nameServer)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	b := openBrowser(t, s)
	b.login()
	b.inEachLanguage("topic-size", "/topics/orders", "Tiered size", "分层存储大小")
	b.find("#local-size", "≈ 3.")
	b.find("#tiered-size", "KiB")
	b.inEachLanguage("topic-sizes", "/topics", "≈ 3.", "本地大小")
	b.inEachLanguage("backups", "/backups", "left out", "未包含")
}

func TestFailingBackups(t *testing.T) {
	file := filepath.Join(t.TempDir(), "<b>no directory")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	b := openBrowser(t, startServer(t, nil, "--set", "backupURL=file://"+file))
	b.login()
	b.find("main", "<b>no directory are late")
	b.inEachLanguage("backups-failing", "/backups", "not a directory", "上次备份失败")
}

func TestBackupsToAnS3ServiceThatRefuses(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>")
	}))
	t.Cleanup(service.Close)
	const secret = "the-secret-of-the-bucket"
	t.Setenv("AWS_ACCESS_KEY_ID", "backups")
	t.Setenv("AWS_SECRET_ACCESS_KEY", secret)
	b := openBrowser(t, startServer(t, nil, "--set", "backupURL=s3://backups/goddard?region=us-east-1&endpoint="+service.URL))
	b.login()
	b.open("/backups")
	b.find("h2", "s3://backups/goddard")
	b.find("td", "last attempt failed")
	b.find("td", "Denied")
	b.until(`!document.body.innerHTML.includes("` + secret + `")`)
}
