// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

// The commands with -b leave the state of a command that has failed at broker-b.
func TestPartlyFailedCommandsCanBeRepeated(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	for _, step := range []struct {
		line string
		code int
		text string
	}{
		{"topic create jobs -a message.type=DELAY", exitOK, ""},
		{"topic update jobs --attribute=-message.type -b broker-a", exitOK, ""},
		{"topic update jobs --attribute=-message.type", exitOK, "updated at broker-b"},
		{"topic update jobs --attribute=-message.type", exitFailed, "nonexistent key"},
		{"group create caches -a deliver.to=all", exitOK, ""},
		{"group update caches --attribute=-deliver.to -b broker-a", exitOK, ""},
		{"group update caches --attribute=-deliver.to", exitOK, "updated at broker-b"},
		{"topic create orders -a queue.type=BatchCQ -b broker-a", exitOK, ""},
		{"topic create orders --if-not-exists", exitOK, "'goddard topic expand orders'"},
		{"topic create orders -a queue.type=BatchCQ -b broker-b --perm r", exitOK, ""},
		{"topic expand orders", exitOK, "expanded at broker-b"},
		{"topic expand orders", exitFailed, "already has"},
	} {
		wantCommand(t, c, step.line, step.code, step.text)
	}
}
