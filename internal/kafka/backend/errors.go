// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backend

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/numbering"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Refusal is an error that has one of Kafka's error codes.
type Refusal struct {
	Code *kerr.Error
	Text string // names the cause and the remedy
}

func (r *Refusal) Error() string { return r.Text }

// Unwrap returns the code, so that errors.Is finds it.
func (r *Refusal) Unwrap() error { return r.Code }

// Refuse returns a Refusal with a formatted text.
func Refuse(code *kerr.Error, format string, a ...any) error {
	return &Refusal{Code: code, Text: fmt.Sprintf(format, a...)}
}

// CodeOf returns Kafka's code for err, which must not be nil. unavailable is the code for a broker that cannot serve the
// request now. It differs between requests, because clients repeat each kind of request only after certain codes.
func CodeOf(err error, unavailable *kerr.Error) *kerr.Error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code
	}
	switch {
	case errors.Is(err, auth.ErrLoading):
		return unavailable
	case errors.Is(err, admin.ErrNoTopic), protocol.HasCode(err, protocol.TopicNotExist):
		return kerr.UnknownTopicOrPartition
	case errors.Is(err, numbering.ErrUnsupported):
		return kerr.InvalidTopicException
	case errors.Is(err, numbering.ErrUpgrade):
		return unavailable
	case errors.Is(err, protocol.ErrMirror), errors.Is(err, protocol.ErrNamespaceFull):
		return kerr.PolicyViolation
	case protocol.HasCode(err, protocol.MessageIllegal):
		return kerr.InvalidRecord
	case protocol.HasCode(err, protocol.InvalidParameter):
		return kerr.InvalidRequest
	}
	return unavailable
}

// Text returns the text of err for the field ErrorMessage of a response, or nil if err is nil.
func Text(err error) *string {
	if err == nil {
		return nil
	}
	const most = 1000 // Some texts quote what the client has sent.
	text := err.Error()
	return new(text[:min(len(text), most)])
}
