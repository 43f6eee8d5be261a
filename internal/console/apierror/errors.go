// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package apierror

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// requestError is an error that the client can correct. Its format is translated for people.
type requestError struct {
	status int
	format string
	args   []any
}

func (e *requestError) Error() string { return (&display.Printer{}).T(e.format, e.args...) }

func Refused(status int, format string, args ...any) error {
	return &requestError{status, format, args}
}

func Invalid(format string, args ...any) error {
	return Refused(http.StatusBadRequest, format, args...)
}

func Missing(format string, args ...any) error {
	return Refused(http.StatusNotFound, format, args...)
}

// parameterError is an error about one parameter. Pages name the parameter by the label of its field.
type parameterError struct {
	error
	name    string
	problem error
}

func (e *parameterError) Unwrap() error { return e.error }

// BadParameter returns the error "name: problem".
func BadParameter(name string, problem error) error {
	return About(name, Invalid("%v", problem), Invalid("%s: %v", name, problem))
}

// About returns err as an error about a parameter. problem describes it without the names of the API.
func About(name string, problem, err error) error { return &parameterError{err, name, problem} }

// Absences are the errors about things that do not exist.
var Absences = []error{
	admin.ErrNoTopic, groupadmin.ErrNoGroup, messageadmin.ErrNoMessage, messageadmin.ErrNoTimer, messageadmin.ErrNoTransaction, groupadmin.ErrNoMember,
	clusteradmin.ErrNoSetting, messageadmin.ErrUnknownOffsetID,
}

// BadTimes are the errors about times in a request that have a translation.
var BadTimes = []error{textvalue.ErrNoTime, textvalue.ErrReversed}

// translated returns the arguments of an error's format, with translations in place of BadTimes.
func translated(p *display.Printer, args []any) []any {
	args = slices.Clone(args)
	for i, arg := range args {
		err, _ := arg.(error)
		for _, bad := range BadTimes {
			if text := p.T(bad.Error()); errors.Is(err, bad) && text != bad.Error() {
				args[i] = text
			}
		}
	}
	return args
}

// Text returns the text of an error. Errors of other packages are in English; the most common ones get a translation before it.
func Text(p *display.Printer, err error) string {
	if e, ok := errors.AsType[*requestError](err); ok {
		return p.T(e.format, translated(p, e.args)...)
	}
	if e, ok := errors.AsType[safety.Refusal](err); ok {
		return e.In(p.T)
	}
	for _, absent := range Absences {
		if text := p.T(absent.Error()); errors.Is(err, absent) && text != absent.Error() {
			return text + " (" + err.Error() + ")"
		}
	}
	if e, ok := errors.AsType[*protocol.Error](err); ok && e.Remark != "" { // The HTTP status stands for the broker's code.
		return strings.ReplaceAll(err.Error(), e.Error(), e.Remark)
	}
	return err.Error()
}

// StatusOf returns the HTTP status for an error.
func StatusOf(err error) int {
	if e, ok := errors.AsType[*requestError](err); ok {
		return e.status
	}
	for _, absent := range Absences {
		if errors.Is(err, absent) {
			return http.StatusNotFound
		}
	}
	switch {
	case errors.Is(err, protocol.ErrResendRunning), protocol.NeedsForce(err):
		return http.StatusConflict
	case errors.Is(err, protocol.ErrQuota):
		return http.StatusTooManyRequests
	case errors.Is(err, protocol.ErrNamespaceFull):
		return http.StatusInsufficientStorage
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
		case protocol.IllegalOperation:
			return http.StatusConflict
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return http.StatusGatewayTimeout
	}
	return http.StatusBadGateway
}

// Failure is the body of a response to a failed request.
type Failure struct {
	Error string `json:"error" doc:"what went wrong, and what to do about it"`

	Parameter string `json:"parameter,omitempty" doc:"name of the parameter to correct; absent if the error is not about a single one"`
	Problem   string `json:"problem,omitempty" doc:"what is wrong with that parameter, for a form that has its own label for it"`
}

// FailureOf returns the body for an error.
func FailureOf(p *display.Printer, err error) Failure {
	f := Failure{Error: Text(p, err)}
	if e, ok := errors.AsType[*parameterError](err); ok {
		f.Parameter = e.name
		f.Problem = Text(p, e.problem)
	}
	return f
}
