// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

// A server with access control shows the secrets that it has generated only on a terminal. Any other output is a log,
// which others can read. The secrets then go into private files, and the output names these.

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

const loginWithoutPassword = "'goddard console password' sets the password of the user admin"

func isTerminal(out io.Writer) bool {
	_, ok := out.(*render.Screen)
	return ok
}

// announceFirstKey makes the server create the first administrator, and say on out how commands get its secret key.
func (s *settings) announceFirstKey(out io.Writer) {
	c := s.node.Access
	if !isTerminal(out) {
		c.GeneratedKeyFile = s.ownFile("admin.key")
	}
	c.FirstKey = func(user, secret string) {
		place := "shown only now"
		if c.GeneratedKeyFile != "" {
			place, secret = "in a file", fmt.Sprintf("$(cat %q)", c.GeneratedKeyFile)
		}
		_, _ = fmt.Fprintf(out, "The first administrator was created. Its secret key is %s; commands need it in these variables:\n"+
			"  export %s=%s %s=%s\n", place, command.AccessKeyVariable, user, command.SecretKeyVariable, secret)
	}
}

// consoleLogin returns the line of the banner for a password that the console has generated, or "" if there is none.
func (f *serverFlags) consoleLogin(s *settings, password string, out io.Writer, logger *slog.Logger) string {
	const other = "'goddard console password' sets a new one"
	// A console that runs alone has access control if it has keys for its cluster.
	secured := s.node.Access != nil || (s.node.Broker == nil && s.node.Remote.Credentials.AccessKey != "")
	switch c := s.node.Access; {
	case password == "":
		return ""
	case f.logFormat == "json", c != nil && c.FirstKeyFile != "":
		return loginWithoutPassword
	case !secured, isTerminal(out):
		return "user admin, password " + password + " (shown only now; " + other + ")"
	}
	path := s.ownFile("admin.password")
	if err := f.writePrivate(path, password); err != nil {
		logger.Warn("cannot save the password of the console", "err", err)
		return loginWithoutPassword
	}
	return fmt.Sprintf("user admin, password in %q (%s)", path, other)
}
