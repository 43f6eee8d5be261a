// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
)

// readJavaOptions returns the settings for the targets in JAVA_OPT and similar variables.
//
// Variables such as JAVA_TOOL_OPTIONS are often set for all Java programs of a machine. So they count only if this
// process was started by the name of a RocketMQ script, and therefore stands in for a Java program.
func (f *serverFlags) readJavaOptions(environ []string, targets []config.Target) config.JavaOptions {
	variables := config.ScriptVariables
	if f.asScript {
		variables = config.JVMVariables
	}
	options := config.ReadJavaOptions(environ, variables, targets)
	if command.Exists(config.JavaTLSFile) {
		options.UseTLSFile(config.JavaTLSFile)
	}
	return options
}
