// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"github.com/goddard-mq/goddard/internal/console/account"
)

// MaxParallel is the number of requests to the cluster that one operation sends at the same time.
const MaxParallel = 16

// Operation is a request of the API.
type Operation struct {
	Method, Path string // the path below /api/v1; {name} is a parameter
	Needs        account.Role
	Action       string   // what it does, for the API document and the audit log
	Page         string   // template in web/ that shows the result; "": no page
	HasSearch    bool     // the page defines the template "search", which is shown with an error about the parameters
	Partly       bool     // the result lacks the data of brokers that do not respond
	Frequent     bool     // programs use it all the time, so the audit log has only one entry a minute for each of them
	ReadOnly     bool     // it changes nothing, although its method is not GET
	strict       bool     // it refuses unknown parameters in the query
	delegated    bool     // the admin of a namespace may call it
	MaxBody      int64    // largest body of a request, bytes
	memory       int      // bytes that are reserved for messages before it runs
	Media        []string // media types of the result if it is a file
	In, Out      reflect.Type
	Run          func(ctx context.Context, c *Call, in any) (any, error)
}

// maxPlainBody is the largest body of a request without a message, bytes.
const maxPlainBody = 256 << 10

// Operate returns an operation. Parameters are the fields of I: those in the path, and the others in the query of GET and DELETE
// requests or in the body of others. Tags of the fields: json is the name, doc describes it, enum lists the allowed values, and
// need:"true" means that it must not be empty. With time:"ahead", a duration given as a time counts from now, not back from now.
// A list with selects:"true" may be omitted, which selects everything, but must not be empty.
// The tag most limits the length of a list in JSON.
// A time called since must not be after one called until.
func Operate[I, O any](route string, needs account.Role, action string, f func(context.Context, *Call, *I) (*O, error)) *Operation {
	method, path, _ := strings.Cut(route, " ")
	return &Operation{
		Method: method, Path: path, Needs: needs, Action: action, MaxBody: maxPlainBody, In: reflect.TypeFor[I](), Out: reflect.TypeFor[O](),
		Run: func(ctx context.Context, c *Call, in any) (any, error) {
			out, err := f(ctx, c, in.(*I))
			if err != nil {
				return nil, err
			}
			return out, nil
		},
	}
}

// ShownBy sets the template of the operation's page.
func (o *Operation) ShownBy(page string) *Operation {
	o.Page = page
	return o
}

// WithSearch marks an operation whose page has a form for its parameters.
func (o *Operation) WithSearch() *Operation {
	o.HasSearch = true
	return o
}

// FromBrokers marks an operation that collects its result from all brokers. If some do not respond, a warning names them.
func (o *Operation) FromBrokers() *Operation {
	o.Partly = true
	return o
}

// WithMessage allows requests with a message. Messages have at most 4 MiB by default, and need more as JSON. Only operators send
// them: a viewer could otherwise fill the memory with large requests.
func (o *Operation) WithMessage() *Operation {
	o.MaxBody = 16 << 20
	return o
}

// File sets the media types of the result, which is a file.
func (o *Operation) File(media ...string) *Operation {
	o.Media = media
	return o
}

// Strictly marks a read that refuses unknown parameters, as every change does. Released reads must go on ignoring them.
func (o *Operation) Strictly() *Operation {
	o.strict = true
	return o
}

// Delegated opens an operation that needs the role admin to the admin of a namespace. It must stay within that namespace.
func (o *Operation) Delegated() *Operation {
	o.delegated = true
	return o
}

// Often marks an operation that programs use all the time. They may use a secret key for it, so Operation.Require must name all its rights.
func (o *Operation) Often() *Operation {
	o.Frequent = true
	return o
}

// Changes reports whether the operation changes something.
func (o *Operation) Changes() bool { return o.Method != http.MethodGet && !o.ReadOnly }

// None is the type of parameters of operations that have none.
type None struct{}

// Done is the result of a change.
type Done struct {
	Message  string `json:"message" doc:"description of the result for people"`
	Location string `json:"location,omitempty" doc:"path of the console page that shows the result; absent if there is no such page"`
	Plan     *Plan  `json:"plan,omitempty" doc:"what the change would do; present only after dryRun=true"`
}

// Written is a result that is not JSON.
type Written interface {
	Write(ctx context.Context, w http.ResponseWriter) error
}

// ShownError is an error for which the page of the operation is shown, for example with the form to correct.
type ShownError struct {
	Err    error
	Result any // for the page
}

func (e *ShownError) Error() string { return e.Err.Error() }

func (e *ShownError) Unwrap() error { return e.Err }

// Redirected is implemented by results that another page may show.
type Redirected interface {
	OtherPage() string // "": the page of the operation
}
