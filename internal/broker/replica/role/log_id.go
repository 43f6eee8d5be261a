// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// Groups of different clusters have the same names, broker ids and epochs. So a follower compares the id of its log with the master's before it
// removes or appends anything. See replication.Saved.Log.

import (
	"cmp"
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
)

// logID returns the id that the log of this broker has, or gets when the broker becomes the master; "" if there is none.
func (r *Role) logID() string {
	f, ok := r.mode.(*failover)
	if !ok {
		return ""
	}
	return cmp.Or(*f.savedLog.Load(), f.newLogID())
}

// newLogID returns the id for a log that has none. It is not random: during an upgrade, several masters of the group may need one.
func (f *failover) newLogID() string {
	if cluster := f.d.Config().ControllerCluster; cluster != "" {
		return cluster + "/" + f.d.Broker().Name
	}
	return ""
}

// setLogID stores the id of the log.
func (f *failover) setLogID(id string) error {
	if err := f.identity.Save(func(s *replication.Saved) { s.Log = id }); err != nil {
		return err
	}
	f.savedLog.Store(&id)
	return nil
}

// compareLog returns an error if this broker has messages of another log than the master. Otherwise its log gets the id of the master's, which is
// "" if the master has none.
func (f *failover) compareLog(master string) error {
	own := f.identity.Log
	if begin, end := f.store.LogRange(); own == "" || begin == end {
		return f.setLogID(master)
	}
	if master != "" && master != own {
		return fmt.Errorf("the store %s has the messages of another cluster (log %s, the master has %s), and is left as it is: start this server with its own data directory, or move the store away to copy the master",
			f.d.Files.Root, own, master)
	}
	return nil
}
