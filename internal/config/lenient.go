// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

// RocketMQ ignores what it does not understand in a file, so files in use are full of it. Goddard ignores an unknown key
// with a warning, unless it is a near miss of a key for durability or security. An invalid value is always an error, because
// the default in its place could remove messages or open the server.

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// strictValues are the keys for durability and security. Their values are never moved into their range.
var strictValues = []string{
	"flushDiskType", "brokerRole", "inSyncReplicas", "minInSyncReplicas", "allAckInSyncStateSet", "enableControllerMode", "enableControllerInNamesrv",
	"bindAddress", "configBlackList", "proxyProtocolTrustedAddresses", "backupURL", "backupInterval", "backupKeep", "backupKeyFile",
	namespacesKey,
}

// namespacesKey turns on a protection that RocketMQ does not have, so keys.txt does not list it.
const namespacesKey = "enableNamespaces"

// strictNames are further keys whose near misses are errors in files. So are the keys of missing protection in keys.txt.
var strictNames = []string{"storePathRootDir", "storePathCommitLog", "fileReservedTime", "cleanFileForciblyEnable"}

// freeText are the keys besides paths in whose values a # has no special meaning.
var freeText = []string{"regionId", "metricsGrpcExporterHeader", "metricsLabel", "tls.server.keyPassword", "tls.client.keyPassword", "tlsKeyPassword"}

// These match what people take for a comment behind a value. Java's properties have none.
var (
	comment       = regexp.MustCompile(`(\s*#|\s+//).*$`)
	spacedComment = regexp.MustCompile(`(^#|\s+#|\s+//).*$`)
)

func withoutComment(value string) string {
	return strings.TrimSpace(comment.ReplaceAllString(value, ""))
}

// Reading is how the value of a setting is used.
type Reading struct {
	Value string // to set
	Note  string // why the value is not used as it is written; "": it is
}

// Read returns how a setting from a source is used for the Config that ptr points to, which it does not change. The error is a *ValueError.
// A key that the Config does not have is returned as it is.
func Read(ptr any, source Source, kv KV) (Reading, error) {
	set, _ := fieldsOf(ptr)
	r := Reading{Value: strings.TrimSpace(kv.Value)}
	fields := set.byKey[kv.Key]
	if len(fields) == 0 {
		return r, nil
	}
	r, err := fields[0].read(source, r.Value)
	if err == nil && source == FromFile && strings.ContainsRune(r.Value, utf8.RuneError) {
		return Reading{}, &ValueError{Key: kv.Key, Value: r.Value, Want: "UTF-8: save the file in that encoding"}
	}
	if err == nil && r.Note == "" && source == FromFile && !isPath(kv.Key) {
		r.Note = fields[0].doubt(kv.Value)
	}
	return r, err
}

// doubt returns why a valid value in a file may not be what its author meant, or what RocketMQ has used; otherwise "".
func (f *Field) doubt(written string) string {
	text, kind := strings.TrimSpace(written), f.typ.Kind()
	is := f.Key + " is " + Shown(f.Key, text)
	switch {
	case kind != reflect.String && kind != reflect.Slice && text != written:
		return is + ", but RocketMQ does not read it because of the space behind it"
	case strings.HasPrefix(text, `"`) || strings.HasPrefix(text, "'") || strings.Contains(text, "${"):
		return is + ", as in RocketMQ: quotes are part of the value, and variables are not replaced"
	case strings.HasSuffix(f.Key, "Name") && strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxLatin1 }):
		return is + `, but RocketMQ reads another name unless its file has \u escapes: compare with the name that the name servers have`
	}
	return ""
}

func (f *Field) read(source Source, text string) (Reading, error) {
	check := func(text string) error { return f.set(reflect.New(f.typ).Elem(), text) }
	kind, strict := f.typ.Kind(), slices.Contains(strictValues, f.Key)
	isText := kind == reflect.Slice || kind == reflect.String && f.OneOf == nil
	bare := withoutComment(text)
	if isText { // a name may contain #
		bare = spacedComment.ReplaceAllString(text, "")
	}
	if source == FromFile && bare != text && (strict || isText) && !isPath(f.Key) && !slices.Contains(freeText, f.Key) && check(bare) == nil {
		return Reading{Value: bare, Note: fmt.Sprintf("%s is %s: RocketMQ would take the comment for a part of the value; put it on a line of its own", f.Key, Shown(f.Key, bare))}, nil
	}
	err := check(text)
	if err == nil {
		return Reading{Value: text}, nil
	}
	if source.isLenient() && f.Key == "brokerId" && text == "-1" { // RocketMQ's way to leave the id to the controllers
		return Reading{Value: "0"}, nil
	}
	stored := source.isLenient() || source == FromRequest
	if n, bad := strconv.ParseInt(text, 10, 64); bad == nil && stored && !strict && !f.Fixed {
		switch {
		case f.Max != nil && n > *f.Max:
			return Reading{Value: strconv.FormatInt(*f.Max, 10), Note: fmt.Sprintf("%v; %d is used", err, *f.Max)}, nil
		case f.Min != nil && n < *f.Min && n > 0: // 0 and -1 often mean "never", which is the opposite of the minimum
			return Reading{Value: strconv.FormatInt(*f.Min, 10), Note: fmt.Sprintf("%v; %d is used", err, *f.Min)}, nil
		}
	}
	if source == FromFile && bare != text {
		err = fmt.Errorf("%w, and no comment behind it: put the comment on a line of its own", err)
	}
	return Reading{}, err
}

// unknown returns a warning or an error for a key that neither the targets nor RocketMQ have. With suggest, it names a similar key.
func unknown(source Source, s Setting, targets []Target, suggest bool) (warning string, err error) {
	text := "unknown key " + shownKey(s.Key)
	// A process without a broker does not know namespacesKey, but may share its file with brokers.
	if strict := nearStrict(s.KV); strict != "" && source != FromRequest && s.Key != namespacesKey {
		return "", errors.New(text + ", did you mean " + strict + "?")
	}
	lenient := source == FromFile || source == FromRequest
	var near string
	if suggest {
		near = nearest(s.Key, allNames(keysOf(targets)))
	}
	switch {
	case near == "":
	case isFileSize(targets, near):
		text += ". If RocketMQ has run with it, do not rename it to " + near + ": the files of the store have the default size"
	case !lenient || Distance(strings.ToLower(s.Key), strings.ToLower(near)) <= 3: // other suggestions do more harm than good
		text += ", did you mean " + near + "?"
	}
	if !lenient {
		return "", errors.New(text)
	}
	return "ignored, as in RocketMQ: " + text, nil
}

// isFileSize reports whether a key sets the size of files, so that an existing store cannot be opened with another value.
func isFileSize(targets []Target, key string) bool {
	return key != "brokerId" && !strings.HasSuffix(key, "Port") && slices.ContainsFunc(targets, func(t Target) bool {
		return anyField(t.Config, key, func(f *Field) bool { return f.Fixed && f.Min != nil })
	})
}

// nearStrict returns the key for durability or security of which an unknown key is a near miss, or "".
func nearStrict(kv KV) string {
	if strings.HasPrefix(kv.Key, ";") || strings.HasPrefix(kv.Key, "//") { // meant as a comment
		return ""
	}
	key, value := kv.Key, kv.Value
	if i := strings.IndexAny(key, "＝："); i >= 0 { // Chinese punctuation does not end a key
		key, value = key[:i], key[i+len("＝"):]+value
	}
	names := slices.Concat(strictValues, strictNames)
	for name, k := range knownKeys() {
		if k.unsupported(value[:min(len(value), maxKey)]) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	best, limit, typed := "", 2, letters(key)
	if len(typed) < 8 {
		limit = 1
	}
	for _, name := range names {
		if d := distanceUpTo(typed, letters(name), limit); d <= limit {
			best, limit = name, d-1
		}
	}
	return best
}

// letters returns the letters and digits of a key in lower case.
func letters(key string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, key)
}

// shownKey returns a key for messages. Characters that cannot be seen are escaped.
func shownKey(key string) string {
	if key == "" || len(key) > maxKey || strings.ContainsFunc(key, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }) {
		return fmt.Sprintf("%.*q", maxKey, key)
	}
	return key
}

// maxKey is longer than any key.
const maxKey = 80
