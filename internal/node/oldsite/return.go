// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package oldsite

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/broker/replica/cutover"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Store is the closed store of a broker.
type Store struct {
	Group   string // "": not known. A single server has the name only in its settings, where a mirror must not have it
	Root    string
	LogDirs []string
}

// Server is a server that has not opened its data directory yet.
type Server struct {
	Logger *slog.Logger
	FS     vfs.FS
	Data   string   // the data directory
	Stores []Store  // that have a log
	Dirs   []string // with the other state of the old cluster
	Files  []string // likewise
	Source *mirror.Remote
	Now    func() time.Time

	TierURL string // tieredStoreURL; may be ""
	Archive func(url string) (*archive.Archive, error)
}

// Tail is the part of a log that the promoted site lacks. Times are Unix milliseconds by the clock of this server.
type Tail struct {
	At         int64 // physical offset at which it begins
	Promoted   int64 // when the other site began to lead; 0: it does not have the group
	Forced     bool  // that promotion was
	Fenced     bool  // the store is
	LastStored int64 // of its last message in the log; 0: there is none
}

// ErrNotReplaced is returned by FindTails if the source is not a promoted mirror of this server.
var ErrNotReplaced = errors.New("the source is not a promoted mirror of this cluster")

// FindTails returns the tail of each store. It changes no file.
func (s *Server) FindTails(ctx context.Context) ([]Tail, error) {
	masters, err := s.Source.Masters(ctx)
	if err != nil {
		return nil, err
	}
	tails, result := make([]Tail, len(s.Stores)), ErrNotReplaced
	for i, st := range s.Stores {
		if st.Group == "" {
			if st.Group, err = s.findGroup(ctx, st, masters); err != nil {
				return nil, err
			}
			s.Stores[i] = st
		}
		master, known := masters[st.Group]
		if !known {
			continue // the mirror never saw the group, so all of its log is the tail
		}
		if tails[i], err = s.findTail(ctx, st, master.Addr); err != nil {
			return nil, fmt.Errorf("group %s: %w", st.Group, err)
		}
		if tails[i].LastStored, err = lastStored(s.FS, st.LogDirs, tails[i].At); err != nil {
			return nil, err
		}
		result = nil
	}
	return tails, result
}

// findGroup returns the one group of the source that continues the log of a store.
func (s *Server) findGroup(ctx context.Context, st Store, masters map[string]mirror.Master) (string, error) {
	var groups []string
	for name, master := range masters {
		if _, err := s.findTail(ctx, st, master.Addr); err == nil {
			groups = append(groups, name)
		} else if !errors.Is(err, ErrNotReplaced) {
			return "", fmt.Errorf("group %s: %w", name, err)
		}
	}
	if len(groups) != 1 {
		return "", ErrNotReplaced
	}
	return groups[0], nil
}

func (s *Server) findTail(ctx context.Context, st Store, master string) (Tail, error) {
	if master == "" {
		return Tail{}, errors.New("it has no master at the source")
	}
	own, err := cutover.Read(inventory.View(s.FS, st.Root), st.Root)
	if err != nil {
		return Tail{}, err
	}
	asked := s.Now().UnixMilli()
	resp, err := admin.SuccessOf(s.Source.Client.Call(ctx, master, &remoting.Command{Code: protocol.GetCutover}))
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return Tail{}, ErrNotReplaced
	} else if err != nil {
		return Tail{}, err
	}
	theirs, err := admin.Read[protocol.CutoverState](resp, "the promotions of the source")
	if err != nil {
		return Tail{}, err
	}
	next := 0 // the promotion that follows the last one of this store
	if n := len(own.Promotions); n > 0 {
		if next = 1 + slices.IndexFunc(theirs.Promotions, func(p protocol.Promotion) bool { return p.ID == own.Promotions[n-1].ID }); next == 0 {
			return Tail{}, ErrNotReplaced
		}
	}
	if next >= len(theirs.Promotions) {
		return Tail{}, ErrNotReplaced
	}
	p := theirs.Promotions[next]
	if now, err := strconv.ParseInt(resp.Fields.Text(protocol.ClockField), 10, 64); err == nil { // the clocks of two sites may differ
		p.Time += asked - now
	}
	return Tail{At: p.At, Promoted: p.Time, Forced: p.Forced, Fenced: !own.FencedFor.IsZero()}, s.compare(ctx, st, master, p.At)
}

// compare returns ErrNotReplaced if the oldest log file that both sites have, below a physical offset, begins differently.
func (s *Server) compare(ctx context.Context, st Store, master string, below int64) error {
	const comparedBytes = 64 // of a record: with checksum, born time and born host
	read := func(h protocol.ReadForMirrorHeader) (*remoting.Command, error) {
		return admin.SuccessOf(s.Source.Client.Call(ctx, master, &remoting.Command{Code: protocol.ReadForMirror, Header: header.Of(&h)}))
	}
	var theirs protocol.ReadForMirrorResponse
	resp, err := read(protocol.ReadForMirrorHeader{Part: protocol.MirrorRange, Format: dataformat.Current})
	if err != nil {
		return err
	}
	files, err := logFiles(s.FS, st.LogDirs)
	if err = errors.Join(err, header.Decode(resp.Fields, &theirs)); err != nil {
		return err
	}
	i := slices.IndexFunc(files, func(f logFile) bool { return f.begin >= theirs.Begin && f.begin < below })
	if i < 0 {
		return nil
	}
	if resp, err = read(protocol.ReadForMirrorHeader{Part: protocol.MirrorLog, Offset: files[i].begin, Size: comparedBytes}); err != nil {
		return err
	}
	own, err := files[i].head(s.FS, comparedBytes)
	if err == nil && !bytes.HasPrefix(resp.Body, bytes.TrimRight(own, "\x00")) { // a file that was only allocated has zeros
		return ErrNotReplaced
	}
	return err
}

const (
	asidePrefix = "before-mirror-"
	tailsDir    = "truncated"
	// movesFile has the moves that are not finished. Half of an old data directory must never be opened.
	movesFile = "returning.json"
)

type move struct{ From, To string }

// Return saves the results of FindTails, and sets the old files aside.
func (s *Server) Return(ctx context.Context, tails []Tail) error {
	aside, dirs := asidePrefix+time.Now().UTC().Format("20060102-150405"), slices.Clone(s.Dirs)
	for i, st := range s.Stores {
		lock, err := store.Lock(s.FS, st.Root)
		if err != nil {
			return err
		}
		defer func() { _ = lock.Close() }()
		if err := s.save(ctx, st, tails[i].At, filepath.Join(st.Root, tailsDir, aside)); err != nil {
			return fmt.Errorf("save the messages of %s that the source lacks: %w", st.Group, err)
		}
		dirs = append(dirs, st.Root)
	}
	var moves []move
	for _, dir := range dirs { // their entries, because each may be a mount point
		entries, err := s.FS.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, e := range entries {
			if name := e.Name(); !strings.HasPrefix(name, asidePrefix) && !slices.Contains([]string{tailsDir, "lock", "lost+found"}, name) {
				moves = append(moves, move{filepath.Join(dir, name), filepath.Join(dir, aside+"."+name)})
			}
		}
	}
	others := slices.Clone(s.Files)
	for _, st := range s.Stores {
		others = append(others, st.LogDirs...) // those in the store have moved by then
	}
	for _, path := range others {
		moves = append(moves, move{path, filepath.Join(filepath.Dir(path), aside+"."+filepath.Base(path))})
	}
	plan, err := json.Marshal(moves)
	if err == nil {
		err = statefile.Sealed{FS: s.FS, Path: filepath.Join(s.Data, movesFile)}.Write(plan)
	}
	if err != nil {
		return err
	}
	s.Logger.Warn("this server returns as a mirror, and copies its source from the start. Remove its old files when you no longer need them", "names", aside+".*", "in", dirs, events.Mirror.Attr())
	return Resume(s.FS, s.Data)
}

// save copies the messages of a store from a physical offset on to a directory.
func (s *Server) save(ctx context.Context, st Store, from int64, dir string) error {
	movedFiles, moved, err := s.saveMoved(ctx, st, from, dir)
	if err != nil {
		return err
	}
	files, messages, err := saveTail(s.FS, st.LogDirs, from, dir)
	if err == nil && moved+messages > 0 {
		s.Logger.Warn("the promoted mirror lacks messages of this server. They are kept in files: 'goddard message restore FILE' sends them again",
			"group", st.Group, "messages", moved+messages, "files", append(movedFiles, files...))
	}
	return err
}

// Resume finishes a Return that a crash has interrupted. Otherwise it does nothing.
func Resume(fsys vfs.FS, data string) error {
	path := filepath.Join(data, movesFile)
	if _, err := fsys.Stat(path); err != nil {
		return nil // whoever opens the directory has the better error
	}
	var moves []move
	_, err := statefile.Sealed{FS: fsys, Path: path}.Read(func(plan []byte) error {
		moves = nil
		return json.Unmarshal(plan, &moves)
	})
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	for _, m := range moves {
		if _, err := fsys.Stat(m.From); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := errors.Join(fsys.Rename(m.From, m.To), fsys.SyncDir(filepath.Dir(m.To))); err != nil {
			return fmt.Errorf("set the files of the old site aside: %w. Move %s away, and start again", err, m.From)
		}
	}
	_ = fsys.Remove(path + ".bak") // It is never read without the file.
	return errors.Join(fsys.Remove(path), fsys.SyncDir(data))
}
