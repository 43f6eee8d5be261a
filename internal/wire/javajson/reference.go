// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javajson

import (
	"reflect"
	"strconv"
	"strings"
)

// decodeReference decodes {"$ref":"$.path"}, which fastjson 1 writes for an object that occurs repeatedly. It decodes the
// object at this path again. References to enclosing objects ("@", "..") leave v unchanged.
func (p *plan) decodeReference(r *reader, v reflect.Value) error {
	start := r.pos
	k, s, err := r.scalar()
	if err != nil {
		return err
	}
	if k != text {
		return r.failAt(start, "%v, want the path of a reference", k)
	}
	path := string(s)
	if !strings.HasPrefix(path, "$") {
		return nil
	}
	back := r.pos
	defer func() { r.pos = back }()

	r.pos = 0
	if strings.HasPrefix(string(r.b[:min(3, len(r.b))]), string(byteOrderMark)) {
		r.pos = len(byteOrderMark)
	}
	found, err := r.follow(path[1:])
	if err != nil {
		return err
	}
	if !found {
		return r.failAt(start, "reference to %.64q, which does not exist", path)
	}
	from := r.pos
	if err := p.decode(r, v); err != nil {
		return err
	}
	return r.charge(r.pos - from)
}

// follow moves from the value at r.pos to the value at the relative path.
func (r *reader) follow(path string) (bool, error) {
	for path != "" {
		step, rest, ok := nextStep(path)
		if !ok {
			return false, nil
		}
		path = rest
		from := r.pos
		found, err := r.child(step)
		if err == nil {
			err = r.charge(r.pos - from)
		}
		if err != nil || !found {
			return false, err
		}
	}
	return true, r.space()
}

// nextStep splits ".name" or "[index]" off a path. A backslash escapes the next character.
func nextStep(path string) (step, rest string, ok bool) {
	if strings.HasPrefix(path, "[") {
		i := strings.IndexByte(path, ']')
		if i < 0 {
			return "", "", false
		}
		return strings.Trim(path[1:i], `'"`), path[i+1:], true
	}
	if !strings.HasPrefix(path, ".") {
		return "", "", false
	}
	var name []byte
	i := 1
	for ; i < len(path); i++ {
		c := path[i]
		if c == '.' || c == '[' {
			break
		}
		if c == '\\' && i+1 < len(path) {
			i++
			c = path[i]
		}
		name = append(name, c)
	}
	return string(name), path[i:], true
}

// child moves from an object or list to the element with the given name or index.
func (r *reader) child(step string) (bool, error) {
	if err := r.space(); err != nil {
		return false, err
	}
	end := byte('}')
	index := -1
	switch r.peek() {
	case '{':
	case '[':
		end = ']'
		n, err := strconv.Atoi(step)
		if err != nil {
			return false, nil
		}
		index = n
	default:
		return false, nil
	}
	r.pos++
	for n := 0; ; n++ {
		if ok, err := r.more(end); err != nil || !ok {
			return false, err
		}
		if end == ']' && n == index {
			return true, nil
		}
		if end == '}' {
			key, err := r.key()
			if err != nil {
				return false, err
			}
			same := string(key) == step
			if err := r.colon(); err != nil || same {
				return same, err
			}
		}
		if err := r.skip(); err != nil {
			return false, err
		}
	}
}
