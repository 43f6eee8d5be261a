// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// KV is a setting as text.
type KV struct {
	Key   string
	Value string
}

// ValueError is returned for a value that a key cannot have.
type ValueError struct {
	Key   string
	Value string
	Want  string // what the value may be: "true or false", "a whole number from 1 to 64"
}

func (e *ValueError) Error() string {
	return fmt.Sprintf("%s=%s: want %s", e.Key, Excerpt(Shown(e.Key, e.Value)), e.Want)
}

// Set parses text and stores it in the fields of *ptr with this key. It ignores surrounding space. known is false if no
// field has the key. An invalid text is a *ValueError and changes nothing.
func Set(ptr any, key, value string) (known bool, err error) {
	set, v := fieldsOf(ptr)
	for _, f := range set.byKey[key] {
		if err := f.set(v.FieldByIndex(f.index), strings.TrimSpace(value)); err != nil {
			return true, err
		}
	}
	return len(set.byKey[key]) > 0, nil
}

// Get returns the value of the field of *ptr with this key as text.
func Get(ptr any, key string) (value string, known bool) {
	set, v := fieldsOf(ptr)
	if len(set.byKey[key]) == 0 {
		return "", false
	}
	f := set.byKey[key][0]
	return f.text(v.FieldByIndex(f.index)), true
}

// List returns all settings of the Configs that the pointers point to, sorted by key. A key that two of them have is
// listed once, with the value of the first.
func List(ptrs ...any) []KV {
	var out []KV
	seen := map[string]bool{}
	for _, ptr := range ptrs {
		set, v := fieldsOf(ptr)
		for _, f := range set.list {
			if !seen[f.Key] {
				seen[f.Key] = true
				out = append(out, KV{f.Key, f.text(v.FieldByIndex(f.index))})
			}
		}
	}
	slices.SortFunc(out, func(a, b KV) int { return cmp.Compare(a.Key, b.Key) })
	return out
}

func (f *Field) set(v reflect.Value, text string) error {
	fault := func() error { return &ValueError{Key: f.Key, Value: text, Want: f.want()} }
	switch v.Kind() {
	case reflect.Bool:
		b, ok := parseBool(text)
		if !ok {
			return fault()
		}
		v.SetBool(b)
	case reflect.String:
		if f.OneOf != nil && !slices.Contains(f.OneOf, text) {
			return fault()
		}
		v.SetString(text)
	case reflect.Float32, reflect.Float64:
		x, err := strconv.ParseFloat(text, v.Type().Bits())
		if err != nil || math.IsNaN(x) || math.IsInf(x, 0) ||
			f.Min != nil && x < float64(*f.Min) || f.Max != nil && x > float64(*f.Max) {
			return fault()
		}
		v.SetFloat(x)
	case reflect.Slice:
		v.Set(splitList(text, v.Type(), f.Port))
	default:
		if needsUnit(f.Key, text) {
			ms, _ := strconv.ParseFloat(text, 64)
			want := fmt.Sprintf("a unit, such as %[1]sm or %[1]sms, because %[1]s would mean %g s", text, ms/1000)
			return &ValueError{Key: f.Key, Value: text, Want: want}
		}
		number := WithoutUnit(f.Key, text)
		if f.Unit != 0 {
			number, _ = textvalue.WithoutUnit(number, f.Unit) // A text that is no duration stays as it is.
		}
		lo, hi := f.bounds()
		n, err := strconv.ParseInt(number, 10, 64)
		if errors.Is(err, strconv.ErrRange) || n > hi || n < lo && f.Min == nil {
			bounded := *f // so that the error names the bounds of the type
			bounded.Min, bounded.Max = &lo, &hi
			return &ValueError{Key: f.Key, Value: text, Want: bounded.want()}
		}
		if err != nil && isSize(f.Key) {
			return &ValueError{Key: f.Key, Value: text, Want: wantSize}
		}
		if err != nil || n < lo {
			return fault()
		}
		v.SetInt(n * max(int64(f.Unit), 1))
	}
	return nil
}

func (f *Field) text(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Bool:
		return strconv.FormatBool(v.Bool())
	case reflect.String:
		return v.String()
	case reflect.Float32, reflect.Float64:
		return formatFloat(v.Float(), v.Type().Bits())
	case reflect.Slice:
		parts := make([]string, v.Len())
		for i := range parts {
			parts[i] = v.Index(i).String()
		}
		return strings.Join(parts, ";")
	default:
		number := strconv.FormatInt(v.Int()/max(int64(f.Unit), 1), 10)
		if needsUnit(f.Key, number) {
			return time.Duration(v.Int()).String()
		}
		return number
	}
}

// bounds returns the smallest and largest number that the text may contain, in its unit.
func (f *Field) bounds() (lo, hi int64) {
	bits := f.typ.Bits()
	hi = math.MaxInt64 >> (64 - bits)
	lo = -hi - 1
	if f.Unit > 1 {
		lo, hi = math.MinInt64/int64(f.Unit), math.MaxInt64/int64(f.Unit)
	}
	if f.Min != nil {
		lo = max(lo, *f.Min)
	}
	if f.Max != nil {
		hi = min(hi, *f.Max)
	}
	return lo, hi
}

func (f *Field) want() string {
	switch f.typ.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		if len(f.OneOf) == 1 {
			return f.OneOf[0]
		}
		last := len(f.OneOf) - 1
		return strings.Join(f.OneOf[:last], ", ") + " or " + f.OneOf[last]
	case reflect.Float32, reflect.Float64:
		return "a number" + f.rangeText()
	}
	if f.Unit == 0 {
		return "a whole number" + f.rangeText()
	}
	return "a whole number of " + textvalue.UnitName(f.Unit) + f.rangeText()
}

// rangeText describes the bounds. Bounds that result from the type are included only for an int32.
func (f *Field) rangeText() string {
	lo, hi := f.Min, f.Max
	if f.typ.Kind() == reflect.Int32 {
		tlo, thi := f.bounds()
		lo, hi = &tlo, &thi
	}
	switch {
	case lo != nil && hi != nil:
		return fmt.Sprintf(" from %d to %d", *lo, *hi)
	case lo != nil:
		return fmt.Sprintf(", at least %d", *lo)
	case hi != nil:
		return fmt.Sprintf(", at most %d", *hi)
	}
	return ""
}

// parseBool accepts the same texts for true as Java's Boolean.parseBoolean, but only "false" for false: a typo must not
// silently disable something.
func parseBool(text string) (value, ok bool) {
	switch {
	case strings.EqualFold(text, "true"):
		return true, true
	case strings.EqualFold(text, "false"):
		return false, true
	}
	return false, false
}

// formatFloat formats like Java where readers depend on it: a whole number keeps its ".0".
func formatFloat(x float64, bits int) string {
	s := strconv.FormatFloat(x, 'f', -1, bits)
	if !strings.Contains(s, ".") {
		s += ".0"
	}
	return s
}

// splitList splits a list separated by semicolons and drops empty parts. Hosts without a port get the given one, if there is one.
func splitList(text string, t reflect.Type, port string) reflect.Value {
	list := reflect.MakeSlice(t, 0, 1)
	if port != "" { // addresses, as in flags and clients
		text = strings.ReplaceAll(text, ",", ";")
	}
	for part := range strings.SplitSeq(text, ";") {
		if part = strings.TrimSpace(part); part != "" {
			if port != "" {
				part = withPort(withoutScheme(part), port)
			}
			list = reflect.Append(list, reflect.ValueOf(part).Convert(t.Elem()))
		}
	}
	return list
}

// withoutScheme returns host:port for http://host:port, as RocketMQ's clients do.
func withoutScheme(addr string) string {
	if rest, ok := strings.CutPrefix(addr, "http://"); ok && !strings.Contains(strings.TrimSuffix(rest, "/"), "/") {
		return strings.TrimSuffix(rest, "/")
	}
	return addr
}

// withPort adds a port to a host name or IP address. Other texts are returned as they are.
func withPort(host, port string) string {
	bare := strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	if _, err := netip.ParseAddr(bare); err != nil && strings.Contains(host, ":") {
		return host
	}
	return net.JoinHostPort(bare, port)
}
