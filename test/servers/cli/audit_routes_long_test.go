// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// unrecorded matches the names of the requests that need no entry: queries, the traffic of clients, and the routine of servers.
var unrecorded = regexp.MustCompile(`^(CONTROLLER_)?(GET|QUERY|LIST|VIEW|CHECK|SEARCH|FIND|EXPLAIN|PREVIEW)_|^(AUTH_(GET|LIST)_ACL|PLAN_PURGE|READ_AUDIT_LOG|90080[0-2]|BACKUP_NAMESRV|INVOKE_BROKER_TO_GET_.*)$` +
	`|^(SEND|PULL|LITE|POP|PEEK|ACK|BATCH_ACK|LOCK|UNLOCK|RECALL|POLLING|RELAY)_|^(HEART_BEAT|UNREGISTER_CLIENT|NOTIFICATION|END_TRANSACTION|END_LONG_POLLS|PUSH_REPLY_MESSAGE_TO_CLIENT|ADD_RESENDS|CLAIM_RESEND)$` +
	`|^(UPDATE_CONSUMER_OFFSET|CONSUMER_SEND_MSG_BACK|CONSUME_MESSAGE_DIRECTLY|CHANGE_MESSAGE_INVISIBLETIME|RENEW_HELD_MESSAGES)$` +
	`|^((JOIN|SYNC|LEAVE)_GROUP|GROUP_HEARTBEAT|(COMMIT|FETCH)_OFFSETS|PUBLISH_ROSTER|DESCRIBE_COORDINATED_GROUP|READ_QUEUES|READ_CONSUMED)$` +
	`|REGISTER_BROKER$|^(BROKER_HEARTBEAT|DECLARE_ORIGIN|READ_COMPACTED|READ_SEGMENTS|ASK_FOR_ROOM|CLAIM_CREDIT|EXCHANGE_BROKER_HA_INFO|NOTIFY_BROKER_ROLE_CHANGED)$` +
	`|^CONTROLLER_(ALTER_SYNC_STATE_SET|APPLY_BROKER_ID|CHANGE_METADATA|JOIN|RAFT_MESSAGE)$`)

// The test does not use the declarations of the routes, so it also finds a change that is declared as a query.
func TestEveryChangeAndEverySecretIsAudited(t *testing.T) {
	t.Parallel()
	flags := []string{"--auth", "--console=false", "--set", `innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"between the servers"}`}
	g := startGuarded(t, flags...)
	start(t, quiet(t, slices.Concat([]string{"server", "--join", g.says["name server"]}, flags)...)...)
	root := dialAs(t, g.says["broker"], g.admin)
	asRoot := func(code int32, v any) *remoting.Command {
		body, _ := json.Marshal(v)
		return root.call(&remoting.Command{Code: code, Body: body})
	}
	walked := 0
	for _, port := range []string{"broker", "name server"} {
		for _, code := range routesAt(t, g.says[port]) {
			name := protocol.CodeName(code)
			if unrecorded.MatchString(name) && code != protocol.ListUsers {
				continue
			}
			walked++
			keys := signing.Credentials{AccessKey: name, SecretKey: "secret"} // the failures of one user are limited
			testrun.Eventually(t, "the user is created", func() bool {
				return asRoot(protocol.ChangeUser, auth.Command{Op: auth.OpCreate, Name: name, Secret: keys.SecretKey, Role: new(auth.Admin)}).Code == protocol.Success
			})
			req := &remoting.Command{Code: code}
			req.Fields.Add("username", name) // to delete nobody is no change
			req.Fields.Add("secrets", "true")
			if code == protocol.ReadForMirror { // the parts with secret keys
				req.Fields.Add("part", protocol.MirrorMetadata)
			} else {
				req.Fields.Add("part", protocol.BackupSecrets)
			}
			dialAs(t, g.says[port], keys).call(req)
			testrun.Eventually(t, name+" has an entry", func() bool {
				var page audit.Page
				resp := asRoot(protocol.ReadAuditLog, audit.Query{User: name, Limit: 1})
				return json.Unmarshal(resp.Body, &page) == nil && len(page.Entries) == 1 && !page.Entries[0].Refused
			})
		}
	}
	if walked < 40 {
		t.Errorf("only %d routes were walked", walked)
	}
}
