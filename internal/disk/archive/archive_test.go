// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

func inDirectory(t *testing.T) (*Archive, string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "an archive")
	l, err := Parse("file://" + dir)
	if err != nil {
		t.Fatal(err)
	}
	a, err := l.Open(nil)
	if err != nil {
		t.Fatal(err)
	}
	return a, dir
}

func TestObjectsInDirectory(t *testing.T) {
	t.Parallel()
	a, _ := inDirectory(t)
	ctx := t.Context()
	if err := a.Check(ctx); !errors.Is(err, ErrNoArchive) {
		t.Fatalf("Check before Create: %v", err)
	}
	if err := errors.Join(a.Create(ctx), a.Create(ctx), a.Check(ctx)); err != nil {
		t.Fatal(err)
	}
	var b Builder
	b.Reset(Log)
	b.Add([]byte("first"))
	second := b.Add([]byte("second"))
	ref, err := a.PutVerified(ctx, "log/"+Escape("../a|b")+"/1-", &b)
	if err != nil {
		t.Fatal(err)
	}
	b.Add(nil)
	other, err := a.Put(ctx, "log/"+Escape("../a|b")+"/1-", &b)
	if err != nil || other.Name == ref.Name {
		t.Fatalf("an object with other content is named %s, too: %v", other.Name, err)
	}
	if blocks, err := a.Read(ctx, ref, Log); err != nil || string(bytes.Join(blocks, []byte(","))) != "first,second" {
		t.Errorf("Read: %q, %v", blocks, err)
	}
	if block, err := a.ReadBlock(ctx, ref.Name, second); err != nil || string(block) != "second" {
		t.Errorf("ReadBlock: %q, %v", block, err)
	}
	if err := errors.Join(a.Delete(ctx, other.Name), a.Delete(ctx, other.Name)); err != nil {
		t.Fatal(err)
	}
	var listed []Ref
	if err := a.List(ctx, "log/", func(r Ref) { listed = append(listed, r) }); err != nil || !slices.Equal(listed, []Ref{ref}) {
		t.Errorf("List: %v, %v", listed, err)
	}
	if _, err := a.Read(ctx, other, Log); !errors.Is(err, ErrMissing) || !strings.Contains(err.Error(), other.Name) {
		t.Errorf("Read of a deleted object: %v", err)
	}
}

func TestEveryDamageIsFoundAndNamed(t *testing.T) {
	t.Parallel()
	a, dir := inDirectory(t)
	var b Builder
	b.Reset(State)
	b.Add([]byte("one"))
	b.Add([]byte("two"))
	ref, err := a.Put(t.Context(), "state/", &b)
	if err != nil {
		t.Fatal(err)
	}
	variants := [][]byte{append(slices.Clone(b.data), 0)}
	for i := range b.data {
		flipped := slices.Clone(b.data)
		flipped[i] ^= 1
		variants = append(variants, flipped, b.data[:i])
	}
	for _, data := range variants {
		if err := os.WriteFile(filepath.Join(dir, ref.Name), data, 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := a.Read(t.Context(), ref, State)
		if damage, ok := errors.AsType[*DamageError](err); !ok || damage.Name != ref.Name {
			t.Errorf("content %x: %v", data, err)
		}
		if err := a.PutCopy(t.Context(), ref.Name, data); err == nil {
			t.Errorf("content %x was stored under the name of other content", data)
		}
	}
}

func TestNewerArchiveIsRefused(t *testing.T) {
	t.Parallel()
	a, _ := inDirectory(t)
	if err := a.bucket.Put(t.Context(), markerName, []byte("GDAR\x02A\x00\x00")); err != nil {
		t.Fatal(err)
	}
	if err := a.Create(t.Context()); !errors.Is(err, errNewer) {
		t.Errorf("Create: %v", err)
	}
}

func TestNamesStayInTheArchive(t *testing.T) {
	t.Parallel()
	a, dir := inDirectory(t)
	outside := filepath.Join(filepath.Dir(dir), "outside")
	if err := errors.Join(os.WriteFile(outside, []byte("x"), 0o600), a.Create(t.Context())); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"../outside", "a/../../outside", outside, `..\outside`, ""} {
		if data, err := a.ReadBytes(t.Context(), name, Span{0, 1}); err == nil {
			t.Errorf("%q was read: %q", name, data)
		}
		if a.Delete(t.Context(), name) == nil {
			t.Errorf("%q was deleted", name)
		}
	}
}

func TestParse(t *testing.T) {
	t.Parallel()
	l, err := Parse("s3://bucket/a/b/?endpoint=http://127.0.0.1:1&region=r")
	if l.text = ""; err != nil || l != (Location{bucket: "bucket", prefix: "a/b/", endpoint: "http://127.0.0.1:1", region: "r"}) {
		t.Errorf("got %#v, %v", l, err)
	}
	for text, want := range map[string]string{
		"":                           "want file:///DIRECTORY",
		"/backup":                    "write file:///backup",
		"file://":                    "directory is missing",
		"s3://":                      "want file:///DIRECTORY",
		"gs://bucket":                "want file:///DIRECTORY",
		"s3://id:hush@bucket":        "must not contain credentials",
		"s3://id:hush/x@bucket":      "must not contain credentials",
		"s3://127.0.0.1:9000/bucket": "not by the server",
		"s3://bucket?addressing=x":   "want virtual",
		"s3://bucket?sse=hush":       "want AES256",
		"s3://bucket?sseKeyId=k":     "needs sse=aws:kms",
		"s3://bucket/a//b":           "empty part",
		"s3://bucket?secret=hush":    `unknown parameter "secret"`,
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestS3NeedsEndpointAndCredentials(t *testing.T) {
	t.Parallel()
	l, _ := Parse("s3://bucket")
	if _, err := l.Open(func(string) string { return "" }); err == nil || !strings.Contains(err.Error(), "AWS_ENDPOINT_URL") {
		t.Errorf("without an endpoint: %v", err)
	}
	sources, _ := credentialSources(l, func(string) string { return "" }, nil)
	for _, p := range sources { // none is asked
		if _, ok := p.Provider.(*credentials.IAM); ok {
			t.Error("the metadata service is a source of credentials by default")
		}
	}
	file := filepath.Join(t.TempDir(), "credentials")
	var signed atomic.Value
	a := openS3(t, "", map[string]string{"AWS_SHARED_CREDENTIALS_FILE": file, "AWS_PROFILE": "backup"}, func(w http.ResponseWriter, r *http.Request) {
		signed.Store(r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusNoContent)
	})
	if err := a.Delete(t.Context(), "x"); !errors.Is(err, errNoCredentials) || signed.Load() != nil {
		t.Errorf("without credentials: %v, request %v", err, signed.Load())
	}
	if err := os.WriteFile(file, []byte("[backup]\naws_access_key_id=test-id\naws_secret_access_key=test-secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := a.Delete(t.Context(), "x"); err != nil || !strings.Contains(signed.Load().(string), "Credential=test-id/") {
		t.Errorf("with a profile: %v, request %v", err, signed.Load())
	}
}

func TestBrokenDownloadIsContinued(t *testing.T) {
	t.Parallel()
	a := openS3(t, "", map[string]string{"AWS_ACCESS_KEY_ID": "test-id", "AWS_SECRET_ACCESS_KEY": "test-secret"}, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		size, body := "6", "abc" // and the connection closes
		if r.Header.Get("Range") == "bytes=13-15" {
			size, body = "3", "def"
		}
		w.Header().Set("Content-Range", strings.Replace(r.Header.Get("Range"), "=", " ", 1)+"/16")
		w.Header().Set("Content-Length", size)
		w.WriteHeader(http.StatusPartialContent)
		_, _ = w.Write([]byte(body))
	})
	if data, err := a.ReadBytes(t.Context(), "x", Span{10, 6}); err != nil || string(data) != "abcdef" {
		t.Errorf("got %q, %v", data, err)
	}
}

func FuzzDecodeObject(f *testing.F) {
	var b Builder
	b.Reset(Log)
	b.Add([]byte("content"))
	f.Add(b.data)
	compressed, _ := build(Log, true, mixedBlocks())
	f.Add(compressed.data)
	f.Fuzz(func(t *testing.T, data []byte) {
		blocks, err := decodeObject(data, Log)
		if err != nil {
			return
		}
		var again Builder
		again.Reset(Log)
		for _, block := range blocks {
			again.Add(block)
		}
		// Replace the compressed blocks by their plain form.
		for at, i := headerBytes, 0; at < len(data); i++ {
			_, size, _ := decodeBlock(data[at:], MaxObject)
			if isCompressed(data[at:]) {
				plain := appendBlock(nil, blocks[i], false)
				data, size = slices.Concat(data[:at], plain, data[at+size:]), len(plain)
			}
			at += size
		}
		if !bytes.Equal(again.data[headerBytes:], data[headerBytes:]) {
			t.Errorf("%x was decoded as %x", data, blocks)
		}
	})
}
