// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"

	"github.com/goddard-mq/goddard/internal/disk/archive"
)

// Verify reads all objects of some backups, each once, and compares them with their checksums and hashes. With a key, it also decrypts the
// secret keys. It returns what is wrong with each backup. The error is why it could not find out.
func Verify(ctx context.Context, a *archive.Archive, backups []*Manifest, key *Key, p *Progress) (faults [][]error, err error) {
	results := map[object]error{}
	for _, m := range backups {
		for _, o := range m.objects() {
			if _, counted := results[o]; !counted {
				results[o] = nil
				p.Total.Add(o.Size)
			}
		}
	}
	clear(results)
	faults = make([][]error, len(backups))
	for i, m := range backups {
		for _, o := range m.objects() {
			fault, known := results[o]
			if !known {
				var blocks [][]byte
				if blocks, fault = a.Read(ctx, o.Ref, o.kind); fault != nil && !isDamage(fault) {
					return nil, fault
				}
				if key != nil && m.Secrets != nil && o.Ref == *m.Secrets && len(blocks) == 1 {
					_, fault = key.open(blocks[0])
				}
				results[o] = fault
				p.Done.Add(o.Size)
				p.Copied.Add(o.Size)
			}
			if fault != nil {
				faults[i] = append(faults[i], fault)
			}
		}
	}
	return faults, nil
}
