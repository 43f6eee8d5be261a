// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package response turns the response of a server into an error. Package remoting cannot, because it does not
// interpret codes.
package response

import (
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Error returns a *protocol.Error with the code and the remark of a response, or nil if the code is SUCCESS.
func Error(resp *remoting.Command) error {
	if resp.Code == protocol.Success {
		return nil
	}
	return &protocol.Error{Code: resp.Code, Remark: resp.Remark}
}

// Check takes the results of a call. It returns the response if that is SUCCESS, and otherwise only an error.
func Check(resp *remoting.Command, err error) (*remoting.Command, error) {
	if err == nil {
		err = Error(resp)
	}
	if err != nil {
		return nil, err
	}
	return resp, nil
}
