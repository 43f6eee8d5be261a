// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"bytes"
	"context"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/environ"
)

// noNetwork is a network on which nothing can be reached.
type noNetwork struct{}

var errNoNetwork = errors.New("the test has no network")

func (noNetwork) Listen(context.Context, string, string) (net.Listener, error) {
	return nil, errNoNetwork
}

func (noNetwork) DialContext(context.Context, string, string) (net.Conn, error) {
	return nil, errNoNetwork
}

// runOffline runs a command line without a network.
func runOffline(t *testing.T, in string, args ...string) said {
	var out, errOut bytes.Buffer
	code := Run(WithEnv(t.Context(), environ.Env{Network: noNetwork{}}), args, strings.NewReader(in), &out, &errOut)
	return said{code, out.String(), errOut.String()}
}

func TestExitCodesOfInvalidArguments(t *testing.T) {
	t.Parallel()
	for _, args := range []string{
		"acl check shop Pub Topic:Topic:orders",
		"acl check shop Pub Topic:orders --from far",
		"acl check shop Pub orders",
		"acl check shop Publish Topic:orders",
		"acl grant shop --deny --consume Topic:orders",
		"acl grant shop --group a+b",
		"acl grant shop --produce Topic:orders",
		"acl grant shop",
		"acl revoke shop --resource Topic:orders",
		"audit --from never",
		"audit --max 0",
		"backup list nowhere",
		"bench produce --depth 0",
		"cluster export --broker a",
		"cluster rebalance --replicas 0",
		"config set flush",
		"consume a+b",
		"consume orders --filter a --sql b",
		"consume orders --from -2",
		"consume orders --from yesterday",
		"consume orders --group a+b",
		"consume orders --max -1",
		"consume orders --queue x",
		"dlq resend g",
		"dlq show g --offset x",
		"dump index . --key k",
		"group create a+b",
		"group create g --lane-of base --lane-filter env=",
		"group create g --lane-percent abc",
		"group create g --retry-max -1",
		"group update g",
		"health 127.0.0.1:0 --timeout -1s",
		"message browse t --limit -1",
		"message consume id",
		"message get",
		"message trace",
		"mirror promote --settle -1s",
		"offset reset g t --to -2 --queue a:0",
		"offset reset g t --to yesterday",
		"offset skip g t --count 1",
		"produce a+b m",
		"produce orders m --count 0",
		"produce orders m --group a+b",
		"produce orders m --timeout -1s",
		"produce orders m -p foo",
		"quota set --messages 1",
		"quota set --topic orders --connections 1",
		"quota set --user shop",
		"server --print-config --replicas 2",
		"server --print-config --set listenPort=x",
		"timer cancel",
		"timer list --limit -1",
		"topic create a+b",
		"topic create t --attribute x",
		"topic create t --queues 0",
		"topic expand t --queues -1",
		"topic export t --from never",
		"topic list --timeout soon",
		"topic list -n nowhere:port",
		"topic lite t --limit 0",
		"topic shrink t --queues 0",
		"topic update t",
		"transaction list --limit -1",
		"user create a:b",
		"user import",
		"user rotate shop --grace -1h",
		"user update shop",
		"verify . --set nonsense=1",
	} {
		got := runOffline(t, "", strings.Fields(args)...)
		if got.code != exitUsage || got.out != "" || strings.Contains(got.err, errNoNetwork.Error()) {
			t.Errorf("%s: %+v", args, got)
		}
	}
}

func TestFailuresAreNoInvalidArguments(t *testing.T) {
	t.Parallel()
	missing := filepath.Join(t.TempDir(), "missing")
	for _, args := range [][]string{
		{"topic", "list"},
		{"produce", "orders", "m", "--timeout", "50ms"},
		{"consume", "orders"},
		{"consume", "orders", "--group", "billing"},
		{"mqadmin", "topicList"},
		{"backup", "list"},
		{"backup", "list", "file://" + missing},
		{"produce", "orders", "--file", missing},
		{"topic", "import", "orders", missing},
		{"user", "import", "--file", missing},
		{"message", "restore", missing},
		{"cluster", "apply", "-"},
		{"user", "create", "shop", "--secret-stdin"},
	} {
		if got := runOffline(t, "[bad", args...); got.code != exitFailed {
			t.Errorf("%s: %+v", args, got)
		}
	}
}

// eachCommand calls visit for all commands below cmd.
func eachCommand(cmd *cobra.Command, visit func(*cobra.Command)) {
	for _, sub := range cmd.Commands() {
		visit(sub)
		eachCommand(sub, visit)
	}
}

func TestAllFlagsRefuseMalformedValues(t *testing.T) {
	t.Parallel()
	malformed := map[string]string{"duration": "-1s", "int": "abc", "int32": "abc", "int64": "abc"}
	eachCommand(Commands(), func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			text, found := malformed[f.Value.Type()]
			if !found {
				return
			}
			if err := f.Value.Set(text); err == nil || strings.Contains(err.Error(), "1000") {
				t.Errorf("%s --%s %s: %v", cmd.CommandPath(), f.Name, text, err)
			}
		})
	})
}

func TestMaxAndLimitAreTheSameFlag(t *testing.T) {
	t.Parallel()
	eachCommand(Commands(), func(cmd *cobra.Command) {
		if cmd.Flags().Lookup("max") != cmd.Flags().Lookup("limit") {
			t.Errorf("%s: --max and --limit differ", cmd.CommandPath())
		}
	})
	if got := runOffline(t, "", "consume", "orders", "--limit", "-1"); !strings.Contains(got.err, "want 0 or more") {
		t.Errorf("consume --limit: %+v", got)
	}
}
