// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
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

// FindForRestore is like Find, but needs an id if another cluster with the same name has backups in the archive. The newest backup may be
// that of a server that has lost its disk and has started empty.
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
	newest := map[int]*Manifest{}
	for i, number := range Lineages(list) {
		if number > 0 && list[i].Manifest.Cluster == m.Cluster {
			newest[number] = list[i].Manifest
		}
	}
	if len(newest) < 2 {
		return m, nil
	}
	var choices strings.Builder
	for _, number := range slices.Sorted(maps.Keys(newest)) {
		fmt.Fprintf(&choices, "\n  --id %s  origin %d, %s", newest[number].ID(), number, textvalue.FormatBytes(newest[number].Bytes()))
	}
	return nil, fmt.Errorf("%s has backups of %d clusters with the name %s, as after a start with an empty disk or after a restore. "+
		"Choose one with --id. 'goddard backup list' shows all backups, and these are the newest of each cluster:%s", a, len(newest), m.Cluster, &choices)
}
