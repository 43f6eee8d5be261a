// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

// A replay together with other features.

import (
	"regexp"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestReplayInANamespace(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSolo(t, "--set", "enableNamespaces=true")
		members := map[string]*popper{}
		for _, name := range []string{"prod", "test"} {
			s.do("topic create orders -q 1 --namespace " + name)
			s.do("produce orders " + name + " --namespace " + name)
			members[name] = s.popper("billing", client.Namespace(name)).gets(name).acks()
		}
		const replay = "group replay billing --from 1h --topic orders --namespace test"
		s.says(replay, exitOK, "1 message replayed")
		members["test"].gets("test").acks()
		members["prod"].gets("")

		s.do("group update billing --orderly --namespace test")
		refusal := s.says(replay, exitFailed, "goddard offset reset")
		for _, reset := range regexp.MustCompile(`offset reset [^&]* @\d+`).FindAllString(refusal, -1) {
			s.says(reset+" --dry-run", exitOK, "consumed again")
			s.says(reset+" --namespace test", exitOK, "consumed again")
		}
		members["test"].gets("test test") // The group has consumed the original and its copy.
		members["prod"].gets("")
	})
}

func TestReplayAfterARestore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSolo(t)
		s.do("topic create orders -q 1")
		member := s.popper("billing")
		for _, body := range []string{"early", "faulty", "last"} {
			time.Sleep(time.Minute)
			s.do("produce orders " + body)
			member.gets(body).acks()
		}
		s = s.restored(nil)
		member = s.popper("billing").gets("")
		s.says("group replay billing --from 100s", exitOK, "2 messages replayed")
		member.gets("faulty last")
	})
}

func TestReplayRefusesAStoppedBroadcastingGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSolo(t)
		s.do("topic create orders -q 1")
		s.do("produce orders first")
		s.pullUntil(1, "caches", nil, client.Broadcast(), client.OffsetDir(t.TempDir()))
		time.Sleep(5 * time.Minute)
		s.says("group replay caches --from 1h", exitFailed, "it broadcasts")

		// The group stops broadcasting.
		member := s.popper("caches").gets("first").acks()
		s.must(member.c.Close())
		time.Sleep(5 * time.Minute)
		s.says("group replay caches --from 1h --yes", exitOK, "1 message replayed")
	})
}

func TestEmptyReplaySaysWhy(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSolo(t)
		s.do("topic create orders -q 1")
		s.do("topic create refunds -q 1")
		s.do("group create audit")
		s.do("produce orders first")
		s.pullUntil(1, "billing", nil)
		time.Sleep(time.Hour)
		from := time.Now().Add(-30 * time.Minute).Format(time.RFC3339)
		s.says("group replay billing --from 30m", exitOK, "nothing to replay from "+from+" until "+time.Now().Format("2006-01-02T"))
		s.says("group replay billing --from 9h --until 8h --yes", exitFailed, "is before the history of group billing")
		s.says("group replay billing --from 2h --topic refunds", exitFailed, "has not read topic refunds")
		s.says("group replay audit --from 2h", exitFailed, "has no message that it has read")
	})
}
