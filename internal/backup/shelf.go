// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

// This file decides whether the objects with messages are stored compressed, and which stored ones a backup may use.

import (
	"cmp"
	"context"
	"errors"
	"slices"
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
	// stems has the names of the segments that earlier backups refer to, without their hashes.
	stems map[string]bool
}

func openShelf(ctx context.Context, a *archive.Archive, compress bool) (*shelf, error) {
	s := &shelf{archive: a, compress: compress, whole: map[archive.Ref]bool{}, stems: map[string]bool{}}
	return s, eachBackup(ctx, a, func(l *Listed) error {
		for _, o := range l.Manifest.objects() {
			s.whole[o.Ref] = true
		}
		for _, g := range l.Manifest.Groups {
			for _, ref := range slices.Concat(g.Compacted, g.Segments) {
				s.stems[stemOfName(ref.Name)] = true
			}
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
			have[stemOfName(ref.Name)] = ref
		}
	})
	return have, err
}

// findSegment returns the stored copy of a segment with a stem and a size. have is the result of byStem. It finds none
// while a form is lost that an earlier backup refers to, so that putSegment heals it.
func (s *shelf) findSegment(ctx context.Context, have map[string]archive.Ref, stem string, size int64) (ref archive.Ref, found bool, err error) {
	plain := have[stem]
	hasPlain := plain.Size == size+int64(single(archive.State, nil).Len())
	compressed, hasCompressed := have[archive.CompressedStem(stem)]
	needsCompressed := s.stems[archive.CompressedStem(stem)]
	if hasCompressed && (needsCompressed || (s.compress && !hasPlain)) {
		if hasCompressed, err = s.isWhole(ctx, compressed, archive.State); err != nil {
			return ref, false, err
		}
	}
	switch {
	case (s.stems[stem] && !hasPlain) || (needsCompressed && !hasCompressed):
		return ref, false, nil
	case hasPlain:
		return plain, true, nil
	}
	return compressed, hasCompressed && s.compress, nil
}

// putSegment stores a segment in each form that an earlier backup refers to, which heals that backup. If this backup can
// use none of them, it also stores its own form.
func (s *shelf) putSegment(ctx context.Context, stem string, content []byte) (ref archive.Ref, err error) {
	b := single(archive.State, content)
	asPlain := s.stems[stem] || !s.compress
	if asPlain {
		ref, err = s.archive.Put(ctx, stem, b)
	}
	if err != nil || (asPlain && !s.stems[archive.CompressedStem(stem)]) {
		return ref, err
	}
	compressed, err := s.archive.PutCompressed(ctx, stem, b)
	return cmp.Or(ref, compressed), err
}

// stemOfName returns the name of an object without its hash.
func stemOfName(name string) string { return name[:strings.LastIndexByte(name, '-')+1] }
