// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"cmp"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// Decode returns the parameters of a request. Times without a zone are in the zone of now.
func (o *Operation) Decode(w http.ResponseWriter, r *http.Request, now time.Time) (any, error) {
	in := reflect.New(o.In)
	values, err := o.read(w, r, in.Interface(), now)
	if err != nil {
		return nil, err
	}
	if err := o.complete(in.Elem(), r, values, clockOf(in.Interface(), values, now)); err != nil {
		return nil, err
	}
	return in.Interface(), nil
}

// hasTimes reports whether a parameter of the operation is a time.
func (o *Operation) hasTimes() bool {
	return slices.ContainsFunc(o.Parameters(), func(f Parameter) bool { return f.Type == reflect.TypeFor[time.Time]() })
}

// complete stores the parameters that are texts in the struct in, and checks all. r is needed only for wildcards in the path.
func (o *Operation) complete(in reflect.Value, r *http.Request, values url.Values, now time.Time) (err error) {
	times := map[string]time.Time{}
	for _, f := range o.Parameters() {
		name, field := f.Name, in.FieldByIndex(f.Index)
		texts := values[name]
		if strings.Contains(o.Path, f.wildcard) {
			texts = []string{r.PathValue(name)}
		}
		if len(texts) > 0 && !(len(texts) == 1 && texts[0] == "") {
			clock := textvalue.Clock{Now: now, Ahead: f.ahead}
			parseTime := clock.Time
			if name == "until" {
				parseTime = clock.End
			}
			if strings.HasSuffix(name, "Seconds") {
				if texts[0], err = textvalue.WithoutUnit(texts[0], time.Second); err != nil {
					return apierror.BadParameter(name, err)
				}
			}
			if err := set(field, texts, parseTime); err != nil {
				return apierror.BadParameter(name, err)
			}
		}
		if f.needed && field.IsZero() {
			return apierror.About(name, apierror.Invalid("enter or choose a value"), apierror.Invalid("%s is missing", name))
		}
		if f.selects && field.Len() == 0 && (!field.IsNil() || len(texts) > 0) {
			return apierror.Invalid("%s is empty: name at least one, or omit it to select all", name)
		}
		if allowed := f.enum; allowed != "" && !field.IsZero() && !slices.Contains(strings.Split(allowed, "|"), field.String()) {
			return apierror.Invalid("%s=%s: want one of %s", name, field.String(), strings.ReplaceAll(allowed, "|", ", "))
		}
		if t, ok := reflect.TypeAssert[time.Time](field); ok {
			times[name] = t
		}
	}
	if err := textvalue.CheckRange(times["since"], times["until"]); err != nil {
		return apierror.About("since", apierror.Invalid("%v", err), apierror.Invalid("%s: %v", "since, until", err))
	}
	return nil
}

// QueryNames returns the names of the parameters in a struct, and of those that every operation accepts.
func QueryNames(t reflect.Type) []string {
	var names []string
	for _, f := range ParametersOf(t) {
		names = append(names, NameOf(f))
	}
	return append(names, commonNames...)
}

// read returns the parameters of a request that are texts: its query, its form, or the times in its JSON. The rest of JSON is stored in in.
func (o *Operation) read(w http.ResponseWriter, r *http.Request, in any, now time.Time) (url.Values, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, apierror.Invalid("%s: %v", "URL", fmt.Errorf("%w: write %% as %%25, and ; as %%3B", err))
	}
	if o.Method == http.MethodGet || o.Method == http.MethodDelete {
		return query, o.checkQuery(query, false)
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, o.MaxBody))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		err = fmt.Errorf("%w: at most %d bytes are allowed", err, o.MaxBody)
	} else if err == nil {
		body, err = textfile.Decode(body)
	}
	switch {
	case err != nil:
		return nil, apierror.Invalid("the body of the request cannot be read: %v", err)
	case strings.HasPrefix(r.Header.Get("Content-Type"), "application/x-www-form-urlencoded"):
		form, err := url.ParseQuery(string(body))
		if err != nil {
			return nil, apierror.Invalid("the body is not a form: %v", err)
		}
		return form, o.checkQuery(query, true)
	case len(body) == 0:
		return query, o.checkQuery(query, false)
	}
	times, err := o.readJSON(body, in, now)
	if err != nil {
		return nil, apierror.Invalid("the body is not the expected JSON: %v", err)
	}
	return times, o.checkQuery(query, true)
}

// checkQuery refuses a change whose query has a parameter that would be ignored, because it may be meant to limit the change.
func (o *Operation) checkQuery(query url.Values, hasBody bool) error {
	if len(query) == 0 || (!o.strict && !o.Changes()) {
		return nil
	}
	known := QueryNames(o.In)
	for _, name := range slices.Sorted(maps.Keys(query)) {
		switch {
		case !slices.Contains(known, name):
			return apierror.Invalid("unknown parameter %q: want one of %s", audit.Shortened(name, 100), strings.Join(known, ", "))
		case hasBody && !slices.Contains(commonNames, name):
			return apierror.Invalid("the parameter %s belongs in the body of this request, not in its query", name)
		}
	}
	return nil
}

// commonNames has the parameters that every operation accepts in its query.
var commonNames = []string{"cluster", "namespace"}

// wholeNumber matches 60.0, which is an integer in JSON Schema but not in package json.
var wholeNumber = regexp.MustCompile(`^(-?\d+)\.0+$`)

// readJSON stores a JSON object in in, except its times. It returns those as texts, so that they can have the same forms as in a query.
func (o *Operation) readJSON(body []byte, in any, now time.Time) (url.Values, error) {
	if !utf8.Valid(body) { // package json would replace the characters
		return nil, errors.New("it is not UTF-8: convert it, or send the bytes of a message in bodyBase64")
	}
	if err := o.checkLists(body); err != nil {
		return nil, err
	}
	if decodeStrictly(body, in) == nil { // Most requests have no value that needs a conversion.
		return nil, nil
	}
	reflect.ValueOf(in).Elem().SetZero()
	var members map[string]json.RawMessage
	if err := json.Unmarshal(body, &members); err != nil {
		return nil, inJSONTerms(err)
	}
	times, changed := url.Values{}, false
	for _, f := range o.Parameters() {
		for name, value := range members {
			switch {
			case !strings.EqualFold(name, f.Name):
			case f.Type == reflect.TypeFor[time.Time]():
				var text string
				if json.Unmarshal(value, &text) != nil {
					text = string(value) // a number
				}
				times.Set(f.Name, text)
				members[name], changed = json.RawMessage("null"), true
			case hasItems(f.Type) && readItems(value, reflect.ValueOf(in).Elem().FieldByIndex(f.Index), now):
				delete(members, name)
				changed = true
			case wholeNumber.Match(value):
				members[name], changed = wholeNumber.ReplaceAll(value, []byte("$1")), true
			}
		}
	}
	if changed {
		body, _ = json.Marshal(members) // cannot fail: the members were just parsed
	}
	return times, inJSONTerms(decodeStrictly(body, in))
}

// decodeStrictly is like json.Unmarshal, but refuses unknown fields.
func decodeStrictly(body []byte, in any) error {
	return jsonv2.Unmarshal(body, in, json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true))
}

// checkLists refuses a list that is too long before it is decoded, because a decoded element can be far larger than its JSON.
func (o *Operation) checkLists(body []byte) (err error) {
	for _, f := range o.Parameters() {
		if f.most == 0 {
			continue
		}
		gjson.ParseBytes(body).ForEach(func(name, list gjson.Result) bool {
			if n := list.Get("#").Int(); n > f.most && strings.EqualFold(name.Str, f.Name) {
				err = fmt.Errorf("%s has %d elements: send at most %d in one request", f.Name, n, f.most)
			}
			return err == nil
		})
	}
	return err
}

// inJSONTerms replaces the names of Go types in an error about a value of the wrong type.
func inJSONTerms(err error) error {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	want := "an object"
	switch zero := reflect.Zero(wrong.Type); {
	case zero.CanInt() || zero.CanUint():
		want = fmt.Sprintf("a whole number of at most %d bits", wrong.Type.Bits())
	case zero.CanFloat():
		want = "a number"
	case zero.Kind() == reflect.Bool:
		want = "true or false"
	case zero.Kind() == reflect.String:
		want = "a string"
	case zero.Kind() == reflect.Slice:
		want = "an array"
	}
	return fmt.Errorf("%s: want %s, got %s", cmp.Or(wrong.Field, "the body"), want, audit.Shortened(wrong.Value, 100))
}

// set sets a field from texts of a form or query.
func set(field reflect.Value, texts []string, parseTime func(string) (time.Time, error)) error {
	text := texts[0]
	var value any
	var err error
	switch p := field.Addr().Interface().(type) {
	case *[]string:
		value = texts
	case *map[string]string:
		return setMap(p, text)
	case *RawText:
		value = text
	case *time.Time:
		value, err = parseTime(text)
	default:
		switch field.Kind() {
		case reflect.Pointer:
			field.Set(reflect.New(field.Type().Elem()))
			return set(field.Elem(), texts, parseTime)
		case reflect.String:
			value = strings.TrimSpace(text)
		case reflect.Bool:
			value, err = textvalue.Bool(text)
		case reflect.Int, reflect.Int32, reflect.Int64:
			value, err = textvalue.Int(text, field.Type().Bits())
		case reflect.Float64:
			value, err = textvalue.Float(text)
		default:
			return errors.New("must be sent as JSON")
		}
	}
	if err != nil {
		return fmt.Errorf("%q: %w", audit.Shortened(text, 100), err)
	}
	field.Set(reflect.ValueOf(value).Convert(field.Type()))
	return nil
}

// RawText is a text whose spaces are kept, such as a message body.
type RawText string

// setMap reads lines of the form name=value.
func setMap(p *map[string]string, text string) error {
	*p = map[string]string{}
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimRight(line, "\r\n")
		if strings.TrimSpace(line) == "" {
			continue
		}
		name, value, found := strings.Cut(line, "=")
		if !found || strings.TrimSpace(name) == "" {
			return fmt.Errorf("line %d: want name=value", number) // the line may be secret
		}
		(*p)[strings.TrimSpace(name)] = value
	}
	return nil
}
