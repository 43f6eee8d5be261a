// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

// A missing entry does not tell a broker that a setting was unset, because new controllers have no entries either. So
// an unset leaves an entry of its own, which each broker obeys once. Earlier releases take that entry for a setting of
// another broker group. The next "config set" removes it, like the values of broker groups.

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
)

// unsetPrefix starts the key of the entry that an unset leaves. KEY or GROUP/KEY follows.
const unsetPrefix = "~unset/"

// MayUnset reports whether a setting can return to its original value while the broker runs. That is not so for most
// settings that tell brokers apart, because the server or a promotion chooses them.
func MayUnset(key string) bool {
	return !slices.Contains(ownSettings, key) ||
		slices.Contains([]string{"mappedHost", "mappedPort", "brokerElectionPriority"}, key)
}

// Original returns the values that settings have without changes by requests.
func (s *Settings) Original(keys []string) ([]config.KV, error) { return s.d.Original(keys) }

// Requested returns the settings to which requests have given values that can be unset.
func (s *Settings) Requested() ([]string, error) {
	s.Lock()
	kept, err := s.readLocked()
	s.Unlock()
	keys := slices.AppendSeq(slices.Collect(maps.Keys(kept)), maps.Keys(s.Values(true)))
	return slices.DeleteFunc(keys, func(key string) bool { return !MayUnset(key) }), err
}

// Pinned reports whether a flag or an environment variable sets a setting.
func (s *Settings) Pinned(key string) bool { return slices.Contains(s.d.Pinned, key) }

// Values returns the shared values of the cluster, and with ofGroup also those of this broker group, which override them.
func (s *Settings) Values(ofGroup bool) map[string]string {
	values := map[string]string{}
	if !s.d.Controlled { // Unset drops the values from a backup
		return values
	}
	for key, v := range s.desired() {
		e, exists := s.d.Store.Get(metadata.Settings, key)
		if ofGroup || (exists && e.Decode(&v) == nil) {
			values[key] = v.Value
		}
	}
	return values
}

// DefineUnset is like Define, but discards the values of the settings.
func (s *Settings) DefineUnset(ctx context.Context, keys []string, ownGroup bool) (Decision, error) {
	keys = slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !Shareable(key) })
	if !s.d.Controlled || !s.d.Store.Shared() || len(keys) == 0 {
		return Decision{}, ErrLocal
	}
	if err := s.d.Store.Sync(ctx); err != nil {
		return Decision{}, err
	}
	groups, uniform := brokerGroups(s.d.Store, s.d.Cluster, s.d.Group)
	scope := ""
	if ownGroup || !uniform {
		groups = []string{s.d.Group}
		scope = s.d.Group + "/"
	}
	var ops []metadata.Op
	for _, key := range keys {
		ops = append(ops, s.dropOps(scope+key)...)
		unset := metadata.Setting{Reset: rand.Text()[:10]}
		ops = append(ops, metadata.Put(metadata.Settings, unsetPrefix+scope+key, unset))
	}
	_, err := s.d.Store.Change(ctx, ops...)
	return Decision{s.d.Store.Position(), groups}, err
}

// isUnset reports whether the metadata has an unset of a setting, for the cluster or for this broker group.
func (s *Settings) isUnset(key string) bool {
	_, ofCluster := s.d.Store.Get(metadata.Settings, unsetPrefix+key)
	_, ofGroup := s.d.Store.Get(metadata.Settings, unsetPrefix+s.d.Group+"/"+key)
	return ofCluster || ofGroup
}

// dropOps returns the changes that remove the value of GROUP/KEY, or all values of KEY.
func (s *Settings) dropOps(name string) (ops []metadata.Op) {
	for _, e := range s.d.Store.List(metadata.Settings) {
		if strings.HasSuffix("/"+e.Key, "/"+name) && e.Key != unsetPrefix+name {
			ops = append(ops, metadata.Drop(metadata.Settings, e.Key))
		}
	}
	return ops
}

// Unset discards the changes of settings at this broker. They get their shared values, or else their original ones.
// It returns the keys of those that have a shared value. set is as in Follow.
func (s *Settings) Unset(ctx context.Context, keys []string, set func([]config.KV) []string) ([]string, error) {
	for _, key := range keys {
		// Without controllers, the entries come from a backup, and no other broker has them.
		if ops := s.dropOps(key); len(ops) > 0 && !s.d.Controlled {
			if _, err := s.d.Store.Change(ctx, ops...); err != nil {
				return nil, err
			}
		}
	}
	s.Lock()
	defer s.Unlock()
	if err := s.discardLocked(keys, func(string) bool { return true }, set); err != nil {
		return nil, err
	}
	desired := s.desired()
	shared := slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		_, found := desired[key]
		return !found
	})
	return shared, s.followValuesLocked(set)
}

// newUnsetsLocked returns the unsets that this broker has not obeyed yet, by setting. Each is the key of its entry, and
// its Reset.
func (s *Settings) newUnsetsLocked() map[string][]config.KV {
	unsets := map[string][]config.KV{}
	for _, e := range s.d.Store.List(metadata.Settings) {
		key, isUnset := strings.CutPrefix(e.Key, unsetPrefix)
		key = strings.TrimPrefix(key, s.d.Group+"/")
		if !isUnset || !s.d.Controlled || strings.Contains(key, "/") || !Shareable(key) || s.d.Refused(key) {
			continue
		}
		var v metadata.Setting
		if e.Decode(&v) == nil && v.Reset != "" && v.Reset != s.seen[e.Key].Reset {
			unsets[key] = append(unsets[key], config.KV{Key: e.Key, Value: v.Reset})
		}
	}
	return unsets
}

func (s *Settings) followUnsetsLocked(set func([]config.KV) []string) error {
	if len(s.newUnsetsLocked()) == 0 {
		return nil
	}
	kept, err := s.readLocked() // The first call fills s.seen.
	if err != nil {
		return err
	}
	// A broker that never had the change keeps its value, which a restored one has inherited from its backup.
	changed := func(key string) bool {
		_, saved := kept[key]
		_, seen := s.seen[key]
		return saved || seen
	}
	return s.discardLocked(slices.Sorted(maps.Keys(s.newUnsetsLocked())), changed, set)
}

// discardLocked removes settings from the file of changes, and counts their unsets as obeyed. Those with a shared value
// are left to followValuesLocked. The others get their original values if resets returns true.
func (s *Settings) discardLocked(keys []string, resets func(key string) bool, set func([]config.KV) []string) error {
	if _, err := s.readLocked(); err != nil || len(keys) == 0 {
		return err
	}
	unsets, desired := s.newUnsetsLocked(), s.desired()
	var unshared []string
	var obeyed []config.KV
	for _, key := range keys {
		if _, shared := desired[key]; !shared && resets(key) {
			unshared = append(unshared, key)
		}
		for _, unset := range unsets[key] {
			obeyed = append(obeyed, config.KV{Key: unset.Key, Value: unset.Value + ":"})
		}
	}
	original, err := s.d.Original(unshared)
	if err != nil {
		return err
	}
	if refused := set(original); len(refused) > 0 {
		return fmt.Errorf("cannot unset %s: the original value contradicts another setting", strings.Join(refused, ", "))
	}
	s.d.Discarded(unshared)
	if s.d.ChangesPath != "" {
		err = config.SaveChanges(s.d.FS, s.d.ChangesPath, nil, keys...)
		if err == nil && len(s.seen)+len(obeyed) > 0 {
			err = config.SaveChanges(s.d.FS, s.seenPath(), obeyed, keys...)
		}
		if err != nil {
			return err
		}
	}
	for _, key := range keys {
		delete(s.seen, key)
		for _, unset := range unsets[key] {
			s.seen[unset.Key] = metadata.Setting{Reset: unset.Value}
		}
	}
	return nil
}
