// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestConsumeNamesDamagedMessages(t *testing.T) {
	t.Parallel()
	var path string
	c := testcluster.Start(t, testcluster.Config{Broker: func(c *broker.Config) {
		path = filepath.Join(c.Store.Root, "commitlog", strings.Repeat("0", 20))
	}})
	must(t, c, "", "topic", "create", "orders", "--queues", "1")
	must(t, c, "", "produce", "orders", "rotten", "first", "rotten", "rotten", "second", "rotten")
	must(t, c, "", "topic", "create", "other", "--queues", "1")
	must(t, c, "", "produce", "other", "the end of the log")
	c.Brokers[0].Stop()
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	log := make([]byte, 4096)
	if _, err := file.ReadAt(log, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := file.WriteAt(bytes.ReplaceAll(log, []byte("rotten"), []byte("ROTTEN")), 0); err != nil {
		t.Fatal(err)
	}
	c.Brokers[0].Start()
	const skipped = "goddard: skipped 1 message from broker-a:0@0 on: damaged or lost\n" +
		"goddard: skipped 2 messages from broker-a:0@2 on: damaged or lost\n" +
		"goddard: skipped 1 message from broker-a:0@5 on: damaged or lost\n"
	for _, s := range []invocation{
		{"damage at the start, between and at the end", "consume orders -o body", exitOK, "first\nsecond\n", skipped},
		{"no damage in the part that is read", "consume orders -o body --from 4 --max 1", exitOK, "second\n", ""},
	} {
		s.run(t, c, "")
	}
}
