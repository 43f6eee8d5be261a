// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// How the pages of a table get from a master to a slave.

import (
	"context"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Page serves GET_STATE (900010, Goddard only) at a master. A slave sends it before it copies the tables, and for the pages of tables. From then
// on, the master writes all changes to its log.
func (s *State) Page(req *protocol.GetStateHeader) (head protocol.GetStateResponse, page []byte, err error) {
	if !s.Leads() {
		return head, nil, protocol.Errorf(protocol.SlaveNotAvailable, "this broker is a slave, too")
	}
	s.d.Format.SavePeers()
	s.recorder.Start()
	head.Recorder = s.recorder.ID()
	head.LogOffset = s.store.LogEnd() // before anything is read: a change that is recorded meanwhile is applied again
	c := s.component(req.Table)
	if c != nil && c.Page != nil {
		head.Table = c.Kind
	} else {
		c = s.component(statelog.Lock.Name)
	}
	page, head.Next = c.Page(req.After)
	return head, page, nil
}

// fetch requests a table in parts, because a large one does not fit into a frame. Changes in parts that were fetched already come with the log.
// next returns the request that follows a response, or nil if the table is complete.
func fetch(ctx context.Context, m Master, first *remoting.Command, next func(resp *remoting.Command) (*remoting.Command, error)) error {
	for req := first; req != nil; {
		code := req.Code
		resp, err := m.Call(ctx, tableTimeout, req)
		if err != nil {
			return err
		}
		if req, err = next(resp); err != nil {
			return fmt.Errorf("use the response of the master to %s: %w", protocol.CodeName(code), err)
		}
	}
	return nil
}

// fetchPages returns the bodies of the responses for a table whose responses say in the field next where the following part begins.
// check, which may be nil, can refuse a response.
func fetchPages(ctx context.Context, m Master, request func(after string) *remoting.Command, check func(*remoting.Command) error) (pages [][]byte, err error) {
	err = fetch(ctx, m, request(""), func(resp *remoting.Command) (*remoting.Command, error) {
		if check != nil {
			if err := check(resp); err != nil {
				return nil, err
			}
		}
		pages = append(pages, resp.Body)
		if after := resp.Fields.Text("next"); after != "" {
			return request(after), nil
		}
		return nil, nil
	})
	return pages, err
}

var errNoComponent = errors.New("the master does not have the table")

// copyComponent replaces a component by that of the master. recorder identifies the process of the master; it is "" for
// a Java broker.
func copyComponent(ctx context.Context, m Master, c *Component, recorder string) error {
	switch {
	case c.copy != nil:
		return c.copy(ctx, m)
	case c.Restore == nil: // it is a part of another table
		return nil
	case recorder == "":
		return c.Restore(nil)
	}
	pages, err := fetchPages(ctx, m, func(after string) *remoting.Command {
		return &remoting.Command{Code: protocol.GetState, Header: header.Of(&protocol.GetStateHeader{Table: c.Kind, After: after})}
	}, func(resp *remoting.Command) error {
		var head protocol.GetStateResponse
		if err := header.Decode(resp.Fields, &head); err != nil {
			return err
		}
		if head.Recorder != recorder {
			return errors.New("the master has restarted while its tables were copied")
		}
		if head.Table != c.Kind && c.Kind != statelog.Lock.Name { // older masters always return the locks, and name no table
			return errNoComponent
		}
		return nil
	})
	if err != nil && !errors.Is(err, errNoComponent) {
		return err
	}
	return c.Restore(pages)
}
