// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestSecretKeysAfterARestartWithoutAuth(t *testing.T) {
	t.Parallel()
	data, key := t.TempDir(), filepath.Join(t.TempDir(), "key")
	writeFile(t, key, strings.Repeat("0123456789abcdef", 4))
	g := startGuarded(t, "--auth", "--data", data)
	g.keys("user create second --role admin")
	restart := func(args ...string) {
		g.signal(t, syscall.SIGTERM)
		g.process = start(t, quiet(t, append([]string{"server", "--data", data, "--set", "brokerName=" + sweptBroker}, args...)...)...)
	}
	for _, row := range []struct {
		name           string
		flags, environ []string
		leftOut        bool
	}{
		{"nothing", nil, nil, true},
		{"cluster key", []string{"--cluster-key-file", key}, []string{"GODDARD_CLUSTER_KEY_FILE=" + key}, false},
		{"local administration", []string{"--set", "authenticationMetadataProvider=x"}, nil, false},
	} {
		restart(append(row.flags, "--auth=off")...)
		code, out, errOut := runProgram(t, row.environ, "backup", "create", "file://"+t.TempDir(), "--key-file", key, "-o", "json", "-n", g.says["name server"])
		if code != 0 || strings.Contains(out, "left out") != row.leftOut || strings.Contains(errOut, "without --auth") != row.leftOut {
			t.Errorf("%s: code %d: %s%s", row.name, code, out, errOut)
		}
		if !row.leftOut {
			continue
		}
		c := dialAs(t, g.says["broker"], signing.Credentials{})
		var snapshot protocol.BackupSnapshot
		if err := json.Unmarshal(c.call(&remoting.Command{Code: protocol.BeginBackup}).Body, &snapshot); err != nil {
			t.Fatal(err)
		}
		for part, want := range map[string]string{protocol.BackupSecrets: "access control is off", protocol.BackupPasswords: `"hash"`, protocol.BackupMetadata: "second"} {
			resp := c.call(&remoting.Command{Code: protocol.ReadBackup, Header: header.Of(&protocol.ReadBackupHeader{Snapshot: snapshot.ID, Part: part})})
			if text := resp.Remark + string(resp.Body); strings.Contains(text, g.admin.SecretKey) || !strings.Contains(text, want) {
				t.Errorf("part %s: %s", part, text)
			}
		}
	}
	restart("--auth")
	testrun.Eventually(t, "the start names the administrators", func() bool { return strings.Contains(g.stderr.String(), "admin,second") })
	g.expect(g.admin, "audit secrets", true, "back up secrets")
}

func TestMetadataRequestsOfAnOpenCluster(t *testing.T) {
	t.Parallel()
	p := start(t, quiet(t, "server")...)
	start(t, quiet(t, "server", "--join", p.says["name server"])...)
	c, id := dialAs(t, p.says["name server"], signing.Credentials{}), 0
	change := func(field string, item any) (h protocol.ChangeMetadataResponse) {
		id++
		body, _ := json.Marshal(map[string]any{"id": id, field: []any{item}})
		testrun.Eventually(t, "the leader decides", func() bool {
			resp := c.call(&remoting.Command{Code: protocol.ControllerChangeMetadata, Body: body})
			return (resp.Code == protocol.Success || resp.Code == protocol.NoPermission) && header.Decode(resp.Fields, &h) == nil
		})
		return h
	}
	put := metadata.Put(auth.Users, "eve", auth.User{Name: "eve", Role: auth.Admin, Keys: []auth.Key{{Secret: "chosen"}}})
	if h := change("ops", put); !strings.Contains(h.Refusal, "access control is off") {
		t.Errorf("an administrator with a key: %+v", h)
	}
	change("imports", metadata.Entry{Kind: put.Kind, Key: put.Key, Value: put.Value, Origin: metadata.Origin{Source: "own-x", Revision: 1}})
	for size := metadata.MaxValue - 2; size > 0; {
		if h := change("ops", metadata.Put("filler", fmt.Sprint(id), strings.Repeat("x", size))); h.Refusal != "" {
			size /= 4
		}
	}
	if h := change("ops", metadata.Put(auth.Users, "eve", auth.User{Name: "eve", Role: auth.Viewer}).If(0)); h.Refusal != "" {
		t.Errorf("a new user of the console, with the name of the refused import and in a full table: %+v", h)
	}
}

func TestConsoleUserDoesNotTakeTheNameOfAnApplication(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	shop := g.keys("acl grant shop --produce orders")
	if status := g.http("admin", g.password(), "/users", `{"name":"shop","role":"viewer","password":"long enough"}`); status != http.StatusBadRequest {
		t.Errorf("status %d", status)
	}
	g.expect(shop, "topic list", false, "has no permission")
}
