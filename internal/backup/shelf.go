// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

// This file decides whether the objects with messages are stored compressed, and which stored ones a backup may use.

import (
	"context"
	"errors"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/archive"
)

// shelf is the archive as a running backup sees it. Only put may be called concurrently with the other methods.
type shelf struct {
	archive *archive.Archive
	// compress is true if all broker groups have finished the upgrade. Otherwise the previous version must be able to
	// restore the backup, so it gets no compressed object, not even one that the archive has already.
	compress bool
	// whole has the objects that earlier backups refer to, and those that this backup has found to be intact.
	whole map[archive.Ref]bool
}

func openShelf(ctx context.Context, a *archive.Archive, compress bool) (*shelf, error) {
	s := &shelf{archive: a, compress: compress, whole: map[archive.Ref]bool{}}
	return s, eachBackup(ctx, a, func(l *Listed) error {
		for _, o := range l.Manifest.objects() {
			s.whole[o.Ref] = true
		}
		return nil
	})
}

// eachBackup calls use for the backups whose manifests can be read. Only one manifest is in memory at a time.
func eachBackup(ctx context.Context, a *archive.Archive, use func(*Listed) error) error {
	list, err := names(ctx, a)
	if err != nil {
		return err
	}
	for _, l := range list {
		if err := l.load(ctx, a); err != nil && !errors.Is(err, archive.ErrCold) {
			return err
		}
		if l.Manifest == nil {
			continue
		}
		if err := use(&l); err != nil {
			return err
		}
	}
	return nil
}

func isCompressed(ref archive.Ref) bool {
	_, compressed := archive.PlainName(ref.Name)
	return compressed
}

// put stores an object with messages.
func (s *shelf) put(ctx context.Context, stem string, b *archive.Builder) (archive.Ref, error) {
	if s.compress {
		return s.archive.PutCompressed(ctx, stem, b)
	}
	return s.archive.Put(ctx, stem, b)
}

// isWhole reports whether a compressed object from a listing was not cut. Its name does not imply its size. So it is read
// unless a manifest has that size, as after an interrupted backup.
func (s *shelf) isWhole(ctx context.Context, listed archive.Ref, kind archive.Kind) (bool, error) {
	if s.whole[listed] {
		return true, nil
	}
	_, err := s.archive.Read(ctx, listed, kind)
	if isDamage(err) || errors.Is(err, archive.ErrCold) {
		return false, nil
	}
	s.whole[listed] = err == nil
	return err == nil, err
}

// mayUse reports whether a compressed object from a listing may become a part of the backup.
func (s *shelf) mayUse(ctx context.Context, listed archive.Ref, kind archive.Kind) (bool, error) {
	if !s.compress {
		return false, nil
	}
	return s.isWhole(ctx, listed, kind)
}

// byStem returns the objects in a directory of the archive, by their names without the hash.
func (s *shelf) byStem(ctx context.Context, dir string) (map[string]archive.Ref, error) {
	have := map[string]archive.Ref{}
	err := s.archive.ListReadable(ctx, dir, func(ref archive.Ref) {
		if archive.HasHash(ref.Name) {
			have[ref.Name[:strings.LastIndexByte(ref.Name, '-')+1]] = ref
		}
	})
	return have, err
}

// findSegment returns the stored copy of a segment with a stem and a size. have is the result of byStem.
func (s *shelf) findSegment(ctx context.Context, have map[string]archive.Ref, stem string, size int64) (ref archive.Ref, found bool, err error) {
	if plain := have[stem]; plain.Size == size+int64(single(archive.State, nil).Len()) {
		return plain, true, nil
	}
	if ref, found = have[archive.CompressedStem(stem)]; found {
		found, err = s.mayUse(ctx, ref, archive.State)
	}
	return ref, found, err
}

// putSegment stores a segment. If an earlier backup refers to its plain form, it stores that form, which heals that backup.
func (s *shelf) putSegment(ctx context.Context, stem string, content []byte) (archive.Ref, error) {
	b := single(archive.State, content)
	if s.whole[archive.Ref{Name: b.Name(stem), Size: int64(b.Len())}] {
		return s.archive.Put(ctx, stem, b)
	}
	return s.put(ctx, stem, b)
}
