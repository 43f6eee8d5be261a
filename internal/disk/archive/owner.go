// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"context"
	"errors"
	"strings"
)

// OwnerName is the object in a directory that names who may write and delete there. Its name has no hash.
const OwnerName = "owner"

// Owner returns the owner of a directory, whose name ends with a slash, or "" if none is recorded.
func (a *Archive) Owner(ctx context.Context, dir string) (string, error) {
	data, err := a.get(ctx, dir+OwnerName, 0, 4096)
	if errors.Is(err, ErrMissing) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	blocks, err := decodeObject(data, Ownership)
	if err != nil || len(blocks) == 0 {
		return "", a.Damaged(dir+OwnerName, errors.New("it names no owner. Delete the object if only one cluster uses this directory"))
	}
	return string(blocks[0]), nil
}

// Claim records the owner of a directory that has none, and returns the recorded owner. Not all S3 services have conditional writes, so the
// last of two simultaneous claims wins. Callers therefore ask again before each change.
func (a *Archive) Claim(ctx context.Context, dir, claimant string) (owner string, err error) {
	if owner, err = a.Owner(ctx, dir); owner != "" || err != nil {
		return owner, err
	}
	if err := a.Check(ctx); err != nil { // a directory that is not mounted has no owner either
		return "", err
	}
	var b Builder
	b.Reset(Ownership)
	b.Add([]byte(claimant))
	if err := a.put(ctx, dir+OwnerName, b.data); err != nil {
		return "", err
	}
	if owner, err = a.Owner(ctx, dir); owner == "" && err == nil {
		err = a.Damaged(dir+OwnerName, ErrMissing)
	}
	return owner, err
}

// Release leaves a directory without an owner, unless it has another one.
func (a *Archive) Release(ctx context.Context, dir, owner string) error {
	if recorded, err := a.Owner(ctx, dir); err != nil || recorded != owner {
		return err
	}
	return a.Delete(ctx, dir+OwnerName)
}

// SameURL reports whether two URLs are spellings of one place. Different host names or links to the same place are not recognized.
func SameURL(a, b string) bool {
	x, errX := Parse(a)
	y, errY := Parse(b)
	return errX == nil && errY == nil && x.dir == y.dir && x.bucket == y.bucket && x.prefix == y.prefix && x.region == y.region &&
		strings.TrimRight(x.endpoint, "/") == strings.TrimRight(y.endpoint, "/")
}
