// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// PlainFiles says where the files of ACL 1 are.
type PlainFiles struct {
	Main string // plain_acl.yml
	Dir  string // with further files, which end in .yml or .yaml; it need not exist. "": none
	// NoWhiteLists is set if only the accounts and their permissions are used, as when RocketMQ migrates them to ACL 2.
	NoWhiteLists bool
}

// Missing reports whether there is no file at all.
func (p PlainFiles) Missing() bool {
	paths, err := p.paths()
	_, mainErr := os.Stat(p.Main)
	return err == nil && paths[0] == p.Main && errors.Is(mainErr, fs.ErrNotExist)
}

// PlainFilesOf returns the files in RocketMQ's home directory.
func PlainFilesOf(home string) PlainFiles {
	return PlainFiles{Main: filepath.Join(home, "conf", "plain_acl.yml"), Dir: filepath.Join(home, "conf", "acl")}
}

const maxPlainFiles = 1000

// paths returns the files that exist. In RocketMQ 4.9.3 and later, the main file may be missing if there are others.
func (p PlainFiles) paths() ([]string, error) {
	var paths []string
	if _, err := os.Stat(p.Dir); p.Dir != "" && !errors.Is(err, fs.ErrNotExist) {
		// The separator follows a link. Hidden directories are those in which Kubernetes keeps the targets of the links to a Secret.
		root := p.Dir + string(filepath.Separator)
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			switch ext := filepath.Ext(path); {
			case err != nil || path == root:
				return err
			case d.Name()[0] == '.' && d.IsDir():
				return fs.SkipDir
			case d.Name()[0] != '.' && !d.IsDir() && (ext == ".yml" || ext == ".yaml") && d.Name() != "tools.yml" && path != p.Main:
				paths = append(paths, path)
			}
			if len(paths) > maxPlainFiles {
				return fmt.Errorf("%s has more than %d files", p.Dir, maxPlainFiles)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	if _, err := os.Stat(p.Main); len(paths) == 0 || !errors.Is(err, fs.ErrNotExist) {
		paths = slices.Insert(paths, 0, p.Main)
	}
	return paths, nil
}

// plainText is the content of a file.
type plainText struct{ path, text string }

// empty reports whether a file has nothing but comments, as when only its beginning was written.
func (t plainText) empty() bool {
	for line := range strings.Lines(t.text) {
		if line, _, _ = strings.Cut(line, "#"); strings.Trim(line, "-. \t\r\n") != "" {
			return false
		}
	}
	return true
}

func (p PlainFiles) readTexts() ([]plainText, error) {
	paths, err := p.paths()
	if err != nil {
		return nil, err
	}
	var texts []plainText
	for _, path := range paths {
		text, err := textfile.Read(path)
		if err != nil {
			return nil, err
		}
		texts = append(texts, plainText{path, string(text)})
	}
	return texts, nil
}

// Read reads all files. If two have an account with the same name, the first one is used.
func (p PlainFiles) Read() (Plain, error) {
	texts, err := p.readTexts()
	if err != nil {
		return Plain{}, err
	}
	return p.parseAll(texts)
}

func (p PlainFiles) parseAll(texts []plainText) (all Plain, err error) {
	defined := map[string]string{}
	for _, t := range texts {
		one, err := ParsePlain(t.path, []byte(t.text))
		if err != nil {
			return Plain{}, err
		}
		if p.NoWhiteLists && one.dropWhiteLists() {
			one.Warnings = append(one.Warnings, t.path+": white lists of addresses have no effect with ACL 2, as in RocketMQ: give these clients keys")
		}
		all.Trusted, all.Warnings = append(all.Trusted, one.Trusted...), append(all.Warnings, one.Warnings...)
		for _, u := range one.Users {
			if first, twice := defined[u.Name]; twice {
				all.Warnings = append(all.Warnings, fmt.Sprintf("%s: account %s is not used, because %s defines it, too", t.path, u.Name, first))
				continue
			}
			defined[u.Name], all.Users = t.path, append(all.Users, u)
		}
	}
	return all, nil
}

// dropWhiteLists removes the trusted addresses, and reports whether there were any.
func (p *Plain) dropWhiteLists() bool {
	found := len(p.Trusted) > 0
	p.Trusted = nil
	for i := range p.Users {
		found = found || p.Users[i].Trusted != ""
		p.Users[i].Trusted = ""
	}
	return found
}

// Follow reads the files at intervals until ctx ends, and passes changes to g. A change counts when two reads agree, because an editor may
// be writing the file. While a file is broken or missing, g keeps its rules.
func (p PlainFiles) Follow(ctx context.Context, g *Guard, interval time.Duration) error {
	var last, used []plainText
	broken, reason := new(faultlog.Fault), ""
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		texts, err := p.readTexts()
		stable := slices.Equal(texts, last)
		if last = texts; err == nil && stable && !slices.Equal(texts, used) {
			if err = p.reload(g, texts); err == nil {
				used = texts
			}
		}
		if err != nil {
			if err.Error() != reason { // somebody is editing the file, and waits for the result
				broken, reason = new(faultlog.Fault), err.Error()
			}
			broken.FailedBecause(g.log, slog.LevelError, "cannot reload the ACL files: the last rules stay in effect", err)
		} else if slices.Equal(texts, used) {
			reason = ""
			broken.Resolved(g.log, "the ACL files are valid again")
		}
	}
}

func (p PlainFiles) reload(g *Guard, texts []plainText) error {
	next, err := p.parseAll(texts)
	if err != nil {
		return err
	}
	g.mu.Lock()
	old := g.plain
	g.mu.Unlock()
	if reflect.DeepEqual(next, old) {
		return nil
	}
	allEmpty := !slices.ContainsFunc(texts, func(t plainText) bool { return !t.empty() })
	for _, t := range texts {
		if allEmpty || t.empty() && slices.ContainsFunc(old.Users, func(u User) bool { return u.File == t.path }) {
			return fmt.Errorf("%s is empty; to remove all accounts, write 'accounts: []'", t.path)
		}
	}
	for _, warning := range next.Warnings {
		g.log.Warn(warning)
	}
	g.SetPlain(next)
	g.log.Info("ACL files reloaded", "files", len(texts), "accounts", len(next.Users))
	return nil
}
