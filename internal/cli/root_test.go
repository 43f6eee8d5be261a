// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import "testing"

func TestServerIsTheSameWithoutTheOtherCommands(t *testing.T) {
	t.Parallel()
	args := []string{"server"}
	alone := commandsFor(args).Commands()
	among, _, err := Commands().Find(args)
	if err != nil || len(alone) != 1 {
		t.Fatalf("%d commands: %v", len(alone), err)
	}
	if got, want := alone[0].UsageString(), among.UsageString(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
