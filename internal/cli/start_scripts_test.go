// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/servercmd"
)

// runWords runs a command line in this process, and returns both outputs.
func runWords(t *testing.T, args ...string) (code int, output string) {
	var out lockedBuffer
	return Run(t.Context(), args, new(bytes.Buffer), &out, &out), out.String()
}

// The lines have the forms of public compose files and start scripts. With -p, no server starts.
func TestCommandLinesOfScripts(t *testing.T) {
	t.Parallel()
	file := writeFile(t, t.TempDir()+"/broker.conf", "brokerName=from-file\n")
	for _, row := range []struct {
		line string
		code int
		want string
	}{
		{"sh mqnamesrv -p", exitOK, "bindAddress=0.0.0.0"},
		{"nameserver -n localhost:9876 -p", exitOK, "bindAddress=127.0.0.1"},
		{"controller -n localhost:9876 --join localhost -p", exitOK, ""},
		{"nohup /bin/sh bin/mqbroker -n namesrv:9876 -p &", exitOK, "namesrvAddr=namesrv:9876"},
		{"./mqbroker autoCreateTopicEnable=true -c " + file + " -p", exitOK, "brokerName=from-file"},
		{"broker -n localhost:9876 autoCreateTopicEnable=true -p", exitOK, "autoCreateTopicEnable=true is ignored"},
		{"mqbroker.cmd -m", exitOK, "listenPort=10911"},
		{"sh mqbroker --enable-proxy -bc " + file + " -p", exitOK, "brokerName=from-file"},
		{"sh mqproxy -n namesrv:9876 -pm cluster --set grpcServerPort=8082 -p", exitOK, "grpcServerPort=8082"},
		{"sh -c sh~mqbroker~-p", exitOK, "listenPort=10911"},
		{"sh mqadmin help updateTopic", exitOK, "--topic"},
		{"sh -c ./mqnamesrv~-p~&~./mqbroker~-p", exitUsage, "needs a shell"},
		{"broker aclEnable=true -p", exitUsage, "put --set before it"},
		{"broker drian broker-1 -p", exitUsage, "did you mean drain?"},
	} {
		args := strings.Fields(row.line)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "~", " ")
		}
		if code, out := runWords(t, args...); code != row.code || !strings.Contains(out, row.want) {
			t.Errorf("%s: exit code %d, want %d and %q: %.300s", row.line, code, row.code, row.want, out)
		}
	}
	if link := []string{"/opt/bin/mqbroker", "-p"}; !slices.Equal(servercmd.OwnArgs(link), link) {
		t.Error("the name of a link is dropped")
	}
}
