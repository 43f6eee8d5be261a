// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import "github.com/goddard-mq/goddard/internal/transport/signing"

// SlaveCredentials returns the keys with which a slave without controllers signs its requests to its master. They are those
// of Credentials, unless only this process would accept these. Then they are the keys of the first administrator in the ACL
// files, because RocketMQ's masters and slaves have the same files, and nothing else by which they know each other.
//
// The result changes with the files. g may be nil.
func (g *Guard) SlaveCredentials() signing.Credentials {
	own := g.Credentials()
	if own.AccessKey != ServerUser {
		return own
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, u := range g.plain.Users {
		if u.Role == Admin && len(g.stored[u.Name].Keys) == 0 { // A stored user with keys overrides the account.
			return signing.Credentials{AccessKey: u.Name, SecretKey: u.Secret()}
		}
	}
	return own
}
