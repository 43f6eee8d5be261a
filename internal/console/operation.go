// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxParallel is the number of requests to the cluster that one operation sends at the same time.
const maxParallel = 16

// operation is a request of the API.
type operation struct {
	method, path string // the path below /api/v1; {name} is a parameter
	needs        role
	action       string   // what it does, for the API document and the audit log
	page         string   // template in web/ that shows the result; "": no page
	partly       bool     // the result lacks the data of brokers that do not respond
	frequent     bool     // programs use it all the time, so the audit log has only one entry a minute for each of them
	readOnly     bool     // it changes nothing, although its method is not GET
	strict       bool     // it refuses unknown parameters in the query
	maxBody      int64    // largest body of a request, bytes
	memory       int      // bytes that are reserved for messages before it runs
	media        []string // media types of the result if it is a file
	in, out      reflect.Type
	run          func(ctx context.Context, c *call, in any) (any, error)
}

// maxPlainBody is the largest body of a request without a message, bytes.
const maxPlainBody = 256 << 10

// operate returns an operation. Parameters are the fields of I: those in the path, and the others in the query of GET and DELETE
// requests or in the body of others. Tags of the fields: json is the name, doc describes it, enum lists the allowed values, and
// need:"true" means that it must not be empty. With time:"ahead", a duration given as a time counts from now, not back from now.
// A list with selects:"true" may be omitted, which selects everything, but must not be empty.
// A time called since must not be after one called until.
func operate[I, O any](route string, needs role, action string, f func(context.Context, *call, *I) (*O, error)) *operation {
	method, path, _ := strings.Cut(route, " ")
	return &operation{
		method: method, path: path, needs: needs, action: action, maxBody: maxPlainBody, in: reflect.TypeFor[I](), out: reflect.TypeFor[O](),
		run: func(ctx context.Context, c *call, in any) (any, error) {
			out, err := f(ctx, c, in.(*I))
			if err != nil {
				return nil, err
			}
			return out, nil
		},
	}
}

// shownBy sets the template of the operation's page.
func (o *operation) shownBy(page string) *operation {
	o.page = page
	return o
}

// fromBrokers marks an operation that collects its result from all brokers. If some do not respond, a warning names them.
func (o *operation) fromBrokers() *operation {
	o.partly = true
	return o
}

// withMessage allows requests with a message. Messages have at most 4 MiB by default, and need more as JSON. Only operators send
// them: a viewer could otherwise fill the memory with large requests.
func (o *operation) withMessage() *operation {
	o.maxBody = 16 << 20
	return o
}

// file sets the media types of the result, which is a file.
func (o *operation) file(media ...string) *operation {
	o.media = media
	return o
}

// strictly marks an operation that refuses unknown parameters. Released operations must go on ignoring them.
func (o *operation) strictly() *operation {
	o.strict = true
	return o
}

// often marks an operation that programs use all the time. They may use a secret key for it, so operation.require must name all its rights.
func (o *operation) often() *operation {
	o.frequent = true
	return o
}

// changes reports whether the operation changes something.
func (o *operation) changes() bool { return o.method != http.MethodGet && !o.readOnly }

// none is the type of parameters of operations that have none.
type none struct{}

// done is the result of a change.
type done struct {
	Message  string `json:"message" doc:"description of the result for people"`
	Location string `json:"location,omitempty" doc:"path of the console page that shows the result; absent if there is no such page"`
}

// written is a result that is not JSON.
type written interface {
	write(ctx context.Context, w http.ResponseWriter) error
}

// call is the context of an operation.
type call struct {
	*Console
	user     user
	session  string              // secret of the session; "" if the request has a password
	addr     netip.Addr          // of the client
	remote   netip.AddrPort      // addr without the shortening of IPv6
	snap     *snapshot           // state of the selected cluster
	target   admin.Target        // the selected cluster
	clusters []string            // all clusters
	fault    error               // why the name servers have not listed the clusters
	memory   *budget.Reservation // of the request
	reads    *readMemory         // manages the field memory while the call reads messages
	zone     *time.Location
	lang     string
	forPage  bool     // the result is shown as a page, and is no response of the API
	partly   bool     // see operation
	absent   []string // brokers whose data the result lacks
	warnings []string
	notes    map[string]any // further details for the audit log

	namespace  string   // to which the operation is limited, or ""; see enterNamespace
	selected   string   // the namespace that the user has selected in the browser, or ""
	selectable []string // the namespaces that a page offers
}

// note adds a detail to the audit log that the parameters of the request do not contain.
func (c *call) note(name string, value any) {
	if c.notes == nil {
		c.notes = map[string]any{}
	}
	c.notes[name] = value
}

// partial returns nil if some servers responded, and adds the others' errors to the warnings of the response, except those that
// warnAbsent adds.
func (c *call) partial(err error) error {
	if err == nil || !someResponded(err) {
		return err
	}
	p, _ := errors.AsType[*admin.PartialError](err)
	if !c.partly || slices.ContainsFunc(p.Errs, func(err error) bool { return !errors.Is(err, admin.ErrNoResponse) }) {
		c.warnings = append(c.warnings, err.Error())
	}
	return nil
}

// shownError is an error for which the page of the operation is shown, for example with the form to correct.
type shownError struct {
	error
	result any // for the page
}

func (e *shownError) Unwrap() error { return e.error }

// redirected is implemented by results that another page may show.
type redirected interface {
	location() string // "": the page of the operation
}

// someResponded reports whether a result is complete or has the data of some servers.
func someResponded(err error) bool {
	p, ok := errors.AsType[*admin.PartialError](err)
	return err == nil || ok && len(p.Done) > 0
}

// warnAbsent adds a warning that names the brokers whose data the result lacks.
func (c *call) warnAbsent() {
	if !c.partly {
		return
	}
	if c.absent = c.snap.absent(c.admin.Silent); len(c.absent) > 0 {
		var silent, masterless []string
		for _, name := range c.absent {
			if slices.ContainsFunc(c.snap.Nodes, func(n clusteradmin.NodeInfo) bool { return n.Name == name && n.Table != nil && !c.admin.Silent(n.Addr) }) {
				masterless = append(masterless, name)
			} else {
				silent = append(silent, name)
			}
		}
		if len(silent) > 0 {
			c.warnings = append(c.warnings, c.say("Data is missing here, because these brokers do not respond: %s.", strings.Join(silent, ", ")))
		}
		if len(masterless) > 0 {
			c.warnings = append(c.warnings, c.say("Data may be old or missing here, because only slaves of these brokers respond: %s.", strings.Join(masterless, ", ")))
		}
	}
}

// deleted returns the message about a deletion. Brokers that are missing were not asked, and what they have returns with them, unless
// they follow the shared metadata. shared is false for what the metadata does not have, such as dead letters.
func (c *call) deleted(format, name string, shared bool) string {
	text := c.say(format, name)
	absent := slices.DeleteFunc(c.snap.absent(c.admin.Silent), func(name string) bool {
		return shared && c.admin.Shared() && c.snap.State != nil && slices.ContainsFunc(c.snap.State.Groups, func(g protocol.GroupState) bool { return g.Name == name })
	})
	if len(absent) > 0 {
		text += " " + c.say("These brokers do not respond, and may still have it: %s. Delete it again when they run.", strings.Join(absent, ", "))
	}
	return text
}

// requestError is an error that the client can correct. Its format is translated for people.
type requestError struct {
	status int
	format string
	args   []any
}

func (e *requestError) Error() string { return (&printer{}).t(e.format, e.args...) }

func refused(status int, format string, args ...any) error {
	return &requestError{status, format, args}
}

func invalid(format string, args ...any) error {
	return refused(http.StatusBadRequest, format, args...)
}

func missing(format string, args ...any) error {
	return refused(http.StatusNotFound, format, args...)
}

// absences are the errors about things that do not exist.
var absences = []error{
	admin.ErrNoTopic, groupadmin.ErrNoGroup, messageadmin.ErrNoMessage, messageadmin.ErrNoTimer, messageadmin.ErrNoTransaction, groupadmin.ErrNoMember,
	clusteradmin.ErrNoSetting, messageadmin.ErrUnknownOffsetID,
}

// fault returns the text of an error. Errors of other packages are in English; the most common ones get a translation before it.
func (p *printer) fault(err error) string {
	if e, ok := errors.AsType[*requestError](err); ok {
		return p.t(e.format, e.args...)
	}
	for _, absent := range absences {
		if text := p.t(absent.Error()); errors.Is(err, absent) && text != absent.Error() {
			return text + " (" + err.Error() + ")"
		}
	}
	return err.Error()
}

// statusOf returns the HTTP status for an error.
func statusOf(err error) int {
	if e, ok := errors.AsType[*requestError](err); ok {
		return e.status
	}
	for _, absent := range absences {
		if errors.Is(err, absent) {
			return http.StatusNotFound
		}
	}
	switch {
	case errors.Is(err, protocol.ErrResendRunning):
		return http.StatusConflict
	case errors.Is(err, admin.ErrUnknownName):
		return http.StatusNotFound
	case errors.Is(err, admin.ErrInvalid):
		return http.StatusBadRequest
	}
	for _, code := range []int32{protocol.CodeOf(err), int32(client.CodeOf(err))} {
		switch code {
		case protocol.InvalidParameter, protocol.MessageIllegal, protocol.NoPermission:
			return http.StatusBadRequest
		case protocol.TopicNotExist, protocol.SubscriptionGroupNotExist:
			return http.StatusNotFound
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return http.StatusGatewayTimeout
	}
	return http.StatusBadGateway
}
