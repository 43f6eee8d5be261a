// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
)

// The cluster begins with an unfinished upgrade, in which all other features must work, until the operator finishes the upgrade.
var _ = register(feature{
	name: "upgrade", share: 0.2, fits: func(s shape) bool { return s.groups <= 1 && s.replicas == 0 },
	prepare: func(w *world) {
		s := w.servers()[0]
		s.start()
		producer, err := client.NewProducer(client.NameServers(s.Host+":9876"), client.Dialer(w.operator.Dial))
		w.must(err)
		w.eventually("store a message", func() error { // servers without messages form a new cluster
			return errOf(producer.Send(w.ctx, &client.Message{Topic: "before-the-upgrade", Body: []byte("old")}))
		})
		w.must(producer.Close())
		s.stop()
		w.must(s.Disk.Remove(filepath.Join(dataDir, "store", "config", "upgrade.json"))) // as in the directory of an earlier release
		if format := w.formatBeforeUpgrade(); format > dataformat.Reversible {
			path := filepath.Join(dataDir, "store", "config", "upgrade.json")
			w.must(statefile.Write(s.Disk, path, fmt.Appendf(nil, `{"finishedFormat":%d}`, format)))
			w.must(s.Disk.Remove(filepath.Join(dataDir, "store", "inventory")))
		}
	},
	start: func(w *world, _ *rand.Rand) {
		finished := w.formatBeforeUpgrade()
		if clustered(w.shape) {
			finished = dataformat.Reversible // The controllers are new, and have finished no upgrade.
		}
		w.establish(finishedFormat, strconv.Itoa(finished), w.readFinishedFormat)
	},
	operation: func(w *world, _ *rand.Rand) {
		w.set(finishedFormat, strconv.Itoa(dataformat.Current), func() error {
			masters, _, err := clusteradmin.CheckUpgrade(w.ctx, w.admin(), everywhere)
			if err != nil {
				return err
			}
			return errOf(clusteradmin.FinishUpgrade(w.ctx, w.admin(), masters))
		}, w.readFinishedFormat)
	},
})

// formatBeforeUpgrade returns the lowest finished format that has the features of the run.
func (w *world) formatBeforeUpgrade() int {
	if w.has("broadcast") || w.has("lanes") {
		return dataformat.V10
	}
	return dataformat.Reversible
}

const finishedFormat = "the format of the last finished upgrade"

func (w *world) readFinishedFormat() ([]string, error) {
	masters, err := w.admin().Masters(w.ctx, everywhere)
	if err != nil {
		return nil, err
	}
	status, err := clusteradmin.UpgradeOf(w.ctx, w.admin(), masters)
	return []string{strconv.Itoa(status.Finished)}, err
}
