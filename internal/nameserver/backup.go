// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

// BACKUP_NAMESRV (900600, Goddard only), and the start after a restore.

import (
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (s *Server) backup(*remoting.Exchange) (*remoting.Command, error) {
	state := protocol.NameServerState{Settings: map[string]string{}, Shared: s.sharedKV.store.Shared()}
	if state.KeyValues = s.kv.now.Load().tables; state.Shared {
		state.KeyValues = tooLargeToShare(state.KeyValues)
	}
	if path := s.config.Load().Files.Settings; path != "" {
		changes, err := config.LoadChanges(s.fs, path)
		if err != nil {
			return nil, err
		}
		for _, set := range changes.Settings {
			state.Settings[set.Key] = set.Value
		}
	}
	return jsonBody(&state), nil
}

// tooLargeToShare returns the key-value settings that no entry of the metadata can hold.
func tooLargeToShare(all kvTables) kvTables {
	large := kvTables{}
	for namespace, table := range all {
		for key, value := range table {
			if fitsMetadata(metadata.Put(metadata.KeyValues, metadata.KeyValueKey(namespace, key), value)) {
				continue
			}
			if large[namespace] == nil {
				large[namespace] = map[string]string{}
			}
			large[namespace][key] = value
		}
	}
	return large
}

// restore gives a name server that has never stored key-value settings those in the metadata, which a restore has put there.
func (s *sharedKV) restore() error {
	if s.store.Shared() || s.kv.now.Load().bytes > 0 {
		return nil
	}
	return s.follow(s.store.List(metadata.KeyValues), false)
}
