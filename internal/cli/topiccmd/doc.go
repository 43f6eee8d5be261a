// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package topiccmd implements the command "goddard topic", which creates, lists, describes, changes and deletes topics.
//
// The subcommands "export" and "import" copy the messages of a topic to and from a file. They use the JSON form of a
// message that package messagecmd defines.
package topiccmd
