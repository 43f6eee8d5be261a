// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// Lineages returns a number for each backup, from 1 on. Backups with the same cluster name have the same number if they are of the same cluster,
// also through others in between: a server that has become a cluster has changed its ids. The number is 0 for a backup without ids.
func Lineages(list []Listed) []int {
	numbers, count := make([]int, len(list)), map[string]int{}
	for i, l := range list {
		if l.Manifest == nil || !l.Manifest.Identity().known() {
			continue
		}
		id := l.Manifest.Identity()
		for j := i - 1; j >= 0 && numbers[i] == 0; j-- {
			if numbers[j] > 0 && id.Owns(list[j].Manifest) {
				numbers[i] = numbers[j]
			}
		}
		if numbers[i] == 0 {
			count[id.name]++
			numbers[i] = count[id.name]
		}
	}
	return numbers
}

// restoredPrefix begins the id of a store that a restore has made.
const restoredPrefix = "restored-"

func newRestoredID() string { return restoredPrefix + rand.Text() }

// isOfRestored reports whether the backup is known to be of a cluster that began with a restore.
func (m *Manifest) isOfRestored() bool {
	return slices.ContainsFunc(m.Groups, func(g Group) bool { return strings.HasPrefix(g.Origin.Store, restoredPrefix) })
}

// FindForRestore is like Find, but needs an id if another cluster with the same name has backups in the archive. The newest backup may be
// that of a server that has lost its disk and has started empty. A restored cluster replaces the clusters that have made no backup
// since its first one, because the user has chosen its data.
func FindForRestore(ctx context.Context, a *archive.Archive, id string) (*Manifest, error) {
	m, err := Find(ctx, a, id)
	if err != nil || id != "" {
		return m, err
	}
	list, err := names(ctx, a)
	if err != nil {
		return nil, err
	}
	for i := range list {
		if err := list[i].load(ctx, a); err != nil && !errors.Is(err, archive.ErrCold) {
			return nil, err
		}
	}
	newest, highest := map[int]*Manifest{}, 0
	for i, number := range Lineages(list) {
		if number == 0 || list[i].Manifest.Cluster != m.Cluster {
			continue
		}
		if number > highest && list[i].Manifest.isOfRestored() {
			clear(newest)
		}
		newest[number], highest = list[i].Manifest, max(highest, number)
	}
	if len(newest) < 2 {
		return m, nil
	}
	var choices strings.Builder
	for _, number := range slices.Sorted(maps.Keys(newest)) {
		fmt.Fprintf(&choices, "\n  --id %s  origin %d, %s", newest[number].ID(), number, textvalue.FormatBytes(newest[number].Bytes()))
	}
	return nil, fmt.Errorf("%s has backups of %d clusters with the name %s, as after a start with an empty disk. "+
		"Choose one with --id. 'goddard backup list' shows all backups, and these are the newest of each cluster:%s", a, len(newest), m.Cluster, &choices)
}
