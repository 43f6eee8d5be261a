// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package storecmd

import (
	"github.com/goddard-mq/goddard/internal/cli/inspect"
	"github.com/goddard-mq/goddard/internal/config"
)

// hideSecrets replaces the secret keys, passwords and their hashes in a part of a state file. name is that of the value.
func hideSecrets(name string, value any) any {
	switch v := value.(type) {
	case string:
		if name == "hash" || name == "salt" {
			name = "password"
		}
		return config.Shown(name, v)
	case inspect.Table:
		for key := range v {
			v[key] = hideSecrets(key, v[key])
		}
	case []any:
		for i := range v {
			v[i] = hideSecrets(name, v[i])
		}
	}
	return value
}
