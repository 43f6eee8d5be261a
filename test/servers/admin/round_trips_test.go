// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package admin_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// roundTrip is the time to a distant machine and back. The other links take a fiftieth of that.
const roundTrip = 100 * time.Millisecond

// Commands send their independent requests at the same time. The handshakes of TCP take no time here.
func TestRoundTripsOfCommands(t *testing.T) {
	t.Parallel()
	const operator = "10.9.0.1"
	for _, row := range []struct {
		situation, far                 string
		create, describe, plan, delete float64
	}{
		{"the operator is far from all servers", operator, 4, 2, 8, 6},
		{"a server is far from all others", testsite.Host(2), 7, 1, 5, 9},
	} {
		virtual.Run(t, row.situation, func(t *testing.T) {
			site := testsite.New(t)
			site.StartCluster(3, "server", "--replicas", "3", "--console=false", "--set", "mappedFileSizeCommitLog=16777216")
			ctx := cli.WithEnv(t.Context(), site.Env(site.Process(operator)))
			run := func(line, input string) float64 {
				t.Helper()
				var out strings.Builder
				began := time.Now()
				if cli.Run(ctx, append(strings.Fields(line), "-n", site.NameServers()[1]), strings.NewReader(input), &out, &out) != 0 {
					t.Fatalf("goddard %s:\n%s", line, &out)
				}
				return float64(time.Since(began)) / float64(roundTrip)
			}
			within := func(most float64, line string) {
				t.Helper()
				took := run(line, "")
				t.Logf("goddard %s takes %.1f round trips", line, took)
				if took > most+0.5 {
					t.Errorf("want at most %.0f", most)
				}
			}
			defer site.Slow(virtual.Around(row.far), virtual.Link{Delay: roundTrip / 2})()
			time.Sleep(time.Second)
			within(row.create, "topic create orders")
			run("produce orders -q", "one\ntwo\nthree\n")
			run("group create billing", "")
			run("offset reset billing orders --to beginning --yes", "")
			within(row.describe, "topic describe orders")
			within(row.plan, "topic delete orders --dry-run")
			within(row.delete, "topic delete orders --yes")
		})
	}
}

func TestFarFileKeepsTheOrderOfKeys(t *testing.T) { virtual.Test(t, testFarFileKeepsTheOrderOfKeys) }

// Lines with keys go to all queues at the same time, and an export reads several queues at the same time.
func testFarFileKeepsTheOrderOfKeys(t *testing.T) {
	const lines, keys = 12_000, 240
	s := startRacked(t, 3)
	s.run("topic create orders", "")
	var input strings.Builder
	for i := range lines {
		fmt.Fprintf(&input, "key%d:%d\n", i%keys, i)
	}
	defer s.Slow(virtual.Around(s.process.Host()), virtual.Link{Delay: roundTrip / 2})()
	within := func(most int, line, input string) string {
		t.Helper()
		began := time.Now()
		output := s.run(line, input)
		took := int(time.Since(began) / roundTrip)
		t.Logf("goddard %s takes %d round trips", line, took)
		if took > most {
			t.Errorf("want at most %d", most)
		}
		return output
	}
	within(50, "produce orders -q --key-separator : --shard-by-key", input.String())
	var count [keys]int
	for _, found := range regexp.MustCompile(`"body": ?"(\d+)"`).FindAllStringSubmatch(within(35, "topic export orders", ""), -1) {
		i, _ := strconv.Atoi(found[1])
		if i/keys != count[i%keys] {
			t.Fatalf("line %d follows %d lines of its key", i, count[i%keys])
		}
		count[i%keys]++
	}
	if fewest := slices.Min(count[:]); fewest != lines/keys {
		t.Errorf("a key has only %d lines", fewest)
	}
}
