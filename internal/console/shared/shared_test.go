// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package shared

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func logIn(t *testing.T, s *Sessions, user string) string {
	t.Helper()
	cookie, err := s.Start(t.Context(), user, time.Now())
	check(t, err)
	return cookie
}

func TestSessionAtTwoServers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := NewStore(metadata.InMemory())
		a, b := NewSessions(store), NewSessions(store)
		used, idle := logIn(t, a, "ann.lee"), logIn(t, a, "ann.lee")
		secret, _, _ := strings.Cut(used, ".")
		if strings.Contains(string(store.metadata.Dump()[0].Value), secret) || b.Valid(secret+".admin") {
			t.Error("the secret is stored, or is valid for another user")
		}
		backup, err := store.metadata.Export(func(e metadata.Entry) (any, bool) { return e.Value, true })
		if err != nil || string(backup) != "[]" {
			t.Errorf("a backup has %s, %v", backup, err)
		}
		time.Sleep(sessionTime)
		if user, _, ok := b.Use(t.Context(), used); !ok || user != "ann.lee" {
			t.Fatalf("the other server finds %q, %t", user, ok)
		}
		check(t, b.save(t.Context(), "ann.lee"))
		time.Sleep(time.Hour)
		if !a.Valid(used) || a.Valid(idle) {
			t.Error("only the session in use must last")
		}
		b.Use(t.Context(), used)
		check(t, a.End(t.Context(), used))
		check(t, b.save(t.Context(), "ann.lee"))
		if a.Valid(used) || b.Valid(used) {
			t.Error("a late extension has undone the logout")
		}
	})
}

// A user with many logins does not prevent those of others.
func TestSessionsOfUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := NewSessions(NewStore(metadata.InMemory()))
		admin, first := logIn(t, s, "admin"), logIn(t, s, "eve")
		last := ""
		for range maxSessions {
			time.Sleep(time.Second)
			last = logIn(t, s, "eve")
		}
		if got := fmt.Sprint(s.Valid(admin), s.Valid(first), s.Valid(last)); got != "true false true" {
			t.Errorf("valid: %s", got)
		}
	})
}

func TestNewJobsReplaceEndedJobs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := NewStore(metadata.InMemory())
		for i := range MaxJobs + 1 {
			time.Sleep(time.Millisecond)
			check(t, store.Publish(t.Context(), Report{ID: strconv.Itoa(i), Running: i == 0}, false))
		}
		jobs := store.Jobs()
		if len(jobs) != MaxJobs || !jobs["0"].Running || jobs["0"].Silent() || jobs["1"].ID != "" {
			t.Errorf("jobs: %v", jobs)
		}
		time.Sleep(silentAfter)
		if !store.Jobs()["0"].Silent() {
			t.Error("a job without reports still counts as running")
		}
	})
}
