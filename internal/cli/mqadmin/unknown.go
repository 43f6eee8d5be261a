// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"fmt"
	"strings"
)

// The replacements for the commands of RocketMQ 4 that manage ACL files.
const (
	changeAccounts = "edit plain_acl.yml, or use 'goddard user' and 'goddard acl'"
	listAccounts   = "use 'goddard user list' and 'goddard acl list'"
)

// replacements says what to do instead of a command, by its name in lower case.
var replacements = map[string]string{
	"updateaclconfig":           changeAccounts,
	"deleteaclconfig":           changeAccounts,
	"deleteaccessconfig":        changeAccounts,
	"updateglobalwhiteaddr":     "edit globalWhiteRemoteAddresses in plain_acl.yml",
	"getaclconfig":              listAccounts,
	"getaccessconfigsubcommand": listAccounts,
	"clusteraclconfigversion":   listAccounts,
}

// unknownCommand returns the error for a command that this package lacks. Its first sentence is that of the Java tool.
func unknownCommand(name string) error {
	advice := "'goddard mqadmin' lists the commands; docs/rocketmq/mqadmin.md names replacements for others"
	if instead, ok := replacements[strings.ToLower(name)]; ok {
		advice = "Instead, " + instead
	}
	return usageError(fmt.Sprintf("The sub command %s not exist. %s", name, advice))
}
