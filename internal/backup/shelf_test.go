// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/environ"
)

// shelfTest is an archive in a directory.
type shelfTest struct {
	*testing.T
	dir     string
	archive *archive.Archive
	backups int
}

func newShelfTest(t *testing.T) *shelfTest {
	t.Parallel()
	s := &shelfTest{T: t, dir: t.TempDir()}
	var err error
	s.archive, err = environ.Env{}.Archive("file://" + s.dir)
	s.check(err)
	s.check(s.archive.Create(t.Context()))
	return s
}

func (s *shelfTest) check(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

func (s *shelfTest) open(compress bool) *shelf {
	opened, err := openShelf(s.Context(), s.archive, compress)
	s.check(err)
	return opened
}

const segmentBytes = 1000

func stemOf(segment string) string { return segmentsDir + "g/" + segment + "-" }

func (s *shelfTest) put(segment string, compress bool) archive.Ref {
	ref, err := s.open(compress).putSegment(s.Context(), stemOf(segment), []byte(strings.Repeat(segment, segmentBytes)))
	s.check(err)
	return ref
}

func (s *shelfTest) finds(segment string, compress bool) bool {
	opened := s.open(compress)
	have, err := opened.byStem(s.Context(), segmentsDir)
	s.check(err)
	_, found, err := opened.findSegment(s.Context(), have, stemOf(segment), segmentBytes)
	s.check(err)
	return found
}

// record writes the manifest of a backup with some segments.
func (s *shelfTest) record(segments ...archive.Ref) {
	s.backups++
	m := Manifest{Began: time.Unix(int64(s.backups), 0), Groups: []Group{{Name: "g", FileBytes: 4096, Segments: segments}}}
	content, err := json.Marshal(m)
	s.check(err)
	_, err = putSingle(s.Context(), s.archive, manifestDir+m.ID()+"-", archive.Manifest, content)
	s.check(err)
}

func TestCompressedObjectIsUsedOnlyIfWholeAndAllowed(t *testing.T) {
	s := newShelfTest(t)
	recorded, leftOver := s.put("a", true), s.put("b", true)
	s.record(recorded)
	for segment, ref := range map[string]archive.Ref{"a": recorded, "b": leftOver} {
		if ref.Size > segmentBytes/10 || !s.finds(segment, true) {
			t.Errorf("%+v is large, or is not used again", ref)
		}
		if s.finds(segment, false) {
			t.Errorf("%s is used before the upgrade is finished", ref.Name)
		}
		s.check(os.Truncate(filepath.Join(s.dir, ref.Name), ref.Size-1))
		if s.finds(segment, true) {
			t.Errorf("%s is used although it was cut", ref.Name)
		}
	}
}

func TestPlainSegmentIsUsedAndHealedAfterTheUpgrade(t *testing.T) {
	s := newShelfTest(t)
	plain := s.put("a", false)
	s.record(plain)
	if plain.Size < segmentBytes || !s.finds("a", true) {
		t.Errorf("%+v is compressed, or is not used again", plain)
	}
	s.check(s.archive.Delete(t.Context(), plain.Name))
	if again := s.put("a", true); again != plain {
		t.Errorf("got %+v, and the earlier backup needs %+v", again, plain)
	}
}

func TestEitherOfTwoFormsIsHealed(t *testing.T) {
	s := newShelfTest(t)
	compressed, plain := s.put("a", true), s.put("a", false)
	s.record(compressed)
	s.record(plain)
	for _, compress := range []bool{true, false} {
		for _, lost := range []archive.Ref{compressed, plain} {
			s.check(s.archive.Delete(t.Context(), lost.Name))
			if s.finds("a", compress) {
				t.Errorf("the loss of %s is not noticed", lost.Name)
			}
			used := s.put("a", compress)
			if _, err := s.archive.Read(t.Context(), lost, archive.State); err != nil || used != plain || !s.finds("a", compress) {
				t.Errorf("after the loss of %s, the backup uses %s, and the object has the error %v", lost.Name, used.Name, err)
			}
		}
	}
}

func TestPruningOfPlainAndCompressedObjects(t *testing.T) {
	s := newShelfTest(t)
	twin, plain := s.put("a", true), s.put("a", false)
	old, healed, leftOver := s.put("b", true), s.put("c", true), s.put("d", true)
	s.record(twin, old)
	s.record(plain, archive.Ref{Name: healed.Name, Size: healed.Size + 7}) // Another encoder has made the first copy.
	p, err := PlanPruningByName(t.Context(), s.archive, 1)
	s.check(err)
	s.check(p.Apply(t.Context(), s.archive))
	var left []archive.Ref
	s.check(s.archive.List(t.Context(), segmentsDir, func(ref archive.Ref) { left = append(left, ref) }))
	if !slices.Equal(left, []archive.Ref{plain, healed}) || !slices.Equal(p.Objects, []archive.Ref{twin, old, leftOver}) {
		t.Errorf("%v are left, and %v were deleted", left, p.Objects)
	}
}

// Version 1.5 uses each chunk again whose name it can scan, and could not restore the backup then.
func TestPreviousVersionCannotUseACompressedChunk(t *testing.T) {
	t.Parallel()
	name := archive.CompressedStem(fmt.Sprintf(chunkStem, 0, 4096, 4000, 77)) + strings.Repeat("0", 32)
	var s stored
	if _, err := fmt.Sscanf(name, chunkStem, &s.From, &s.To, &s.last, &s.print); err == nil {
		t.Errorf("%s looks like a plain chunk", name)
	}
	if s, ok := parseChunk(name, archive.Ref{Size: 100}); !ok || s.To != 4096 || s.print != 77 {
		t.Errorf("%s is parsed as %+v, %t", name, s, ok)
	}
}
