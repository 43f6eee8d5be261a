// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/encoding/charmap"
)

// pathKeys are the settings that name files or directories. Those of the commit log can have several, separated by commas.
var pathKeys = map[string]struct{ list bool }{
	"storePathRootDir": {}, "storePathCommitLog": {list: true}, "readOnlyCommitLogStorePaths": {list: true}, "brokerConfigPath": {},
	"kvConfigPath": {}, "configStorePath": {}, "controllerStorePath": {},
}

func isPath(key string) bool {
	_, ok := pathKeys[key]
	return ok
}

// resolvePaths returns the value to use for a setting with paths, and notes about what the user may not expect.
func resolvePaths(key, value string) (resolved string, notes []string, err error) {
	if doubt := doubtAbout(strings.TrimSpace(value)); doubt != "" {
		notes = append(notes, fmt.Sprintf("%s is %q, as in RocketMQ: %s", key, strings.TrimSpace(value), doubt))
	}
	paths := []string{value}
	if pathKeys[key].list {
		paths = strings.Split(value, ",")
	}
	for i, path := range paths {
		written := strings.TrimSpace(path)
		java := fromLatin1([]byte(written))
		if java == written {
			continue
		}
		if strings.TrimSpace(java) != java { // the bytes 0x85 and 0xA0 become spaces, which must not be trimmed
			java += string(filepath.Separator)
		}
		switch own, other := dataIn(written), dataIn(java); {
		case other > own:
			paths[i] = java
			notes = append(notes, fmt.Sprintf("%s: the data is in %+q, because RocketMQ reads its file as ISO 8859-1. To use %s, stop the server and rename the directory", key, java, written))
		case other == own && own != noData:
			return "", nil, fmt.Errorf("%s: both %s and %s (%+q) have data: RocketMQ reads its file as ISO 8859-1 and uses the second. Move away the one that you do not need",
				key, written, java, java)
		}
	}
	return strings.Join(paths, ","), notes, nil
}

// fromLatin1 returns the text that Java reads from the bytes of a properties file.
func fromLatin1(b []byte) string {
	text, _ := charmap.ISO8859_1.NewDecoder().Bytes(b) // Each byte is a character.
	return string(text)
}

// doubtAbout returns why a path is probably not what its author meant, or "".
func doubtAbout(path string) string {
	switch {
	case strings.Contains(path, "#") || strings.Contains(path, " //"):
		return "the comment is part of the name; put it on a line of its own"
	case strings.ContainsAny(path, `"“”`) || strings.HasPrefix(path, "'"):
		return "the quotes are part of the name; remove them"
	case strings.Contains(path, "$") || strings.HasPrefix(path, "~"):
		return "variables and ~ are not replaced; write the full path"
	case strings.ContainsFunc(path, unicode.IsControl), len(path) > 2 && path[1] == ':' && path[2] != '/' && path[2] != '\\':
		return `a single backslash begins an escape sequence; write / or \\`
	case strings.HasSuffix(path, ";"):
		return "the semicolon is part of the name; remove it"
	}
	return ""
}

// amount is what a path contains. A directory with messages is preferred to one in which a broker has only started.
type amount int

const (
	noData amount = iota
	someFiles
	messages
)

func dataIn(path string) amount {
	if slices.ContainsFunc([]string{path, filepath.Join(path, "commitlog")}, HasMessages) {
		return messages
	}
	found := noData
	// The separator makes the walk follow a link. What cannot be read counts as empty: the server reports it if it uses the path.
	for _, root := range []string{path, path + string(filepath.Separator)} {
		_ = filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				found = someFiles
				return fs.SkipAll
			}
			return nil
		})
	}
	return found
}

// HasMessages reports whether a directory has a file of a commit log that is not only allocated.
func HasMessages(dir string) bool {
	entries, _ := os.ReadDir(dir)
	return slices.ContainsFunc(entries, func(entry fs.DirEntry) bool {
		if name := strings.TrimSuffix(entry.Name(), ".compressed"); len(name) != 20 || strings.Trim(name, "0123456789") != "" {
			return false
		}
		f, err := os.Open(filepath.Join(dir, entry.Name()))
		if err != nil {
			return true
		}
		defer func() { _ = f.Close() }()
		var start [8]byte
		_, _ = io.ReadFull(f, start[:])
		return start != [8]byte{}
	})
}
