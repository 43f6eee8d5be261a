// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"io/fs"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func noFlags(*production) string { return "" }

// asClient returns the start of a script whose commands trust only a file with CAs.
func asClient(caFile, secret string) string {
	return "export NAMESRV_ADDR=mq1,mq2,mq3 GODDARD_TLS_CA_FILE=" + caFile + " GODDARD_ACCESS_KEY=shop GODDARD_SECRET_KEY=" + secret + "; "
}

func TestCommandsOfTheCA(t *testing.T) {
	t.Parallel()
	p := startProduction(t, noFlags)
	secret := p.useIt()
	p.want(false, "exists", "goddard key create cluster.key")
	p.want(true, "-rw-------", "goddard key create other.key; ls -l other.key")

	// Neither command falls back to plain text, where anybody could answer.
	p.want(false, "cannot verify", "goddard cluster ca -n mq1,mq2,mq3")
	p.want(false, "another --cluster-key-file", "GODDARD_CLUSTER_KEY_FILE=other.key goddard cluster ca -n mq1,mq2,mq3")
	p.want(false, "other.key is their key", "goddard context login other -n mq1,mq2,mq3 --cluster-key-file other.key")
	web := httptest.NewTLSServer(nil) // It stands for the console.
	defer web.Close()
	p.want(false, "those of name servers", "goddard context login other --cluster-key-file cluster.key -n "+web.Listener.Addr().String())
	p.want(false, "--user", "goddard context login prod --user shop")
	p.want(true, "", "goddard cluster ca | cmp - ca.pem")

	p.want(false, "no next CA", "goddard cluster ca rotate --finish")
	p.want(false, "key of this cluster", asClient("ca.pem", secret)+"goddard cluster ca rotate")
	p.want(true, "next CA", "goddard cluster ca rotate")
	p.eventually(asClient("ca.pem", secret) + "goddard cluster ca > both.pem; test $(grep -c BEGIN both.pem) = 2")
	p.want(true, "", asClient("ca.pem", secret)+"goddard produce orders before")
	p.want(true, "new CA", "goddard cluster ca rotate --finish")
	p.want(true, "", asClient("both.pem", secret)+"goddard produce orders after")
	p.eventually(asClient("ca.pem", secret) + "goddard cluster ca > new.pem; test $(grep -c BEGIN new.pem) = 1")
	p.want(true, "", asClient("ca.pem", secret)+"goddard produce orders old")
	p.eventually(asClient("new.pem", secret) + "goddard produce orders new")
	p.eventually("goddard context login prod; goddard produce orders again")
	p.want(true, "CA was replaced", "goddard cluster events --kind key")
}

func TestCASurvivesDisastersAndStaysSecret(t *testing.T) {
	t.Parallel()
	p := startProduction(t, noFlags)
	secret := p.useIt()
	p.want(true, `"secretKeys":"encrypted"`, "goddard key create backup.key; mkdir shown; cd shown; goddard backup create file://$PWD/default -o json")
	p.want(true, "", `cd shown
		goddard backup create file://$PWD/sealed --key-file ../backup.key
		goddard cluster export > export
		goddard cluster ca -o json > ca
		goddard cluster events -o json > events
		goddard audit -o json > audit
		goddard debug bundle --cpu-profile 0s`)
	p.wantNoPrivateKey(filepath.Join(p.etc, "shown"))
	for _, server := range p.servers {
		server.kill()
	}

	// One server continues with its own data, with another cluster key.
	p.want(true, "", "goddard cluster recover --data /var/lib/goddard --yes; mv cluster.key old.key; goddard key create cluster.key")
	if err := p.servers[0].start(); err != nil {
		t.Fatal(err)
	}
	sameCA := asClient("ca.pem", secret) + "goddard cluster ca | cmp - ca.pem"
	p.eventually(sameCA)
	p.servers[0].kill()

	startRestored := func() *process {
		line := strings.Replace(p.blocks[startBlock], "mq1,mq2,mq3", p.addrs[0], 1)
		return startMachine(t, p.addrs[0], nil, strings.Fields(p.on(0, line))[1:])
	}
	const restore = "rm -r /var/lib/goddard; goddard backup restore file://$PWD/shown/sealed --data /var/lib/goddard"
	p.want(true, "restored", restore+" --key-file backup.key")
	restored := startRestored()
	p.eventually(asClient("ca.pem", secret) + "goddard produce orders restored; goddard cluster ca | cmp - ca.pem")
	restored.kill()

	// Without a backup key, the cluster key of that time decrypts the secret keys and the CA.
	p.want(true, "restored", "export GODDARD_CLUSTER_KEY_FILE=old.key; "+strings.Replace(restore, "sealed", "default", 1))
	restored = startRestored()
	p.eventually(asClient("ca.pem", secret) + "goddard produce orders restored; goddard cluster ca | cmp - ca.pem")
	restored.kill()

	p.want(true, "CA is left out", restore)
	startRestored()
	p.eventually("GODDARD_CLUSTER_KEY_FILE=cluster.key goddard cluster ca -n mq1,mq2,mq3 > new.pem && ! cmp new.pem ca.pem")
}

// wantNoPrivateKey searches the logs and the files in a directory for the private key of the CA, also inside archives.
func (p *production) wantNoPrivateKey(dir string) {
	store, err := metadata.ReadCopy(vfs.OS, filepath.Join(p.data, "0", "metadata"))
	if err != nil {
		p.t.Fatal(err)
	}
	var value struct{ Current struct{ Key []byte } }
	if entries := store.List(metadata.Authority); len(entries) != 1 || entries[0].Decode(&value) != nil || len(value.Current.Key) == 0 {
		p.t.Fatalf("the server has %d CAs, want one with a key", len(entries))
	}
	var search func(name string, content []byte)
	search = func(name string, content []byte) {
		for _, form := range [][]byte{value.Current.Key, base64.StdEncoding.AppendEncode(nil, value.Current.Key), []byte("PRIVATE KEY")} {
			if bytes.Contains(content, form) {
				p.t.Errorf("%s has the private key", name)
			}
		}
		if packed, err := zip.NewReader(bytes.NewReader(content), int64(len(content))); err == nil {
			p.eachFile(packed, search)
		}
	}
	p.eachFile(os.DirFS(dir), search)
	for _, server := range p.servers {
		search("a log", []byte(server.log.String()))
	}
}

func (p *production) eachFile(fsys fs.FS, use func(name string, content []byte)) {
	err := fs.WalkDir(fsys, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(fsys, name)
		use(name, content)
		return err
	})
	if err != nil {
		p.t.Fatal(err)
	}
}
