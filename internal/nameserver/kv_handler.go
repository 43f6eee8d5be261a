// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"log/slog"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// kvHandler handles the requests about key-value settings: 100, 101, 102 and 219.
type kvHandler struct {
	kv     *kvConfig
	shared *sharedKV
	log    *slog.Logger
}

func (h *kvHandler) put(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.PutKVConfigRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if q.Namespace == nil || q.Key == nil {
		return nil, &protocol.Error{Code: protocol.SystemError, Remark: "namespace or key is null"}
	}
	shared, err := h.changeShared(x, *q.Namespace, *q.Key, q.Value)
	if err == nil && (!shared || q.Value == nil) { // without a value, it creates the namespace
		err = h.kv.put(*q.Namespace, *q.Key, q.Value)
	}
	if err != nil {
		h.log.Error("cannot change key-value setting", "addr", x.Conn.RemoteAddr(), "err", err)
		return nil, err
	}
	h.log.Info("key-value setting changed", "namespace", *q.Namespace, "key", *q.Key, "addr", x.Conn.RemoteAddr())
	return mark(&remoting.Command{}, shared), nil
}

// changeShared is sharedKV.change, unless the request may be outdated. Tools send a change to all name servers of a cluster, and give up on
// one that does not respond. When that server recovers, the request would undo later changes in the whole cluster.
func (h *kvHandler) changeShared(x *remoting.Exchange, namespace, key string, value *string) (shared bool, err error) {
	if h.shared.store.Shared() && !x.Request.IsOneway() && x.Conn.PeerClosed() {
		return false, protocol.Errorf(protocol.SystemError, "the sender has disconnected, so the request may be outdated")
	}
	return h.shared.change(namespace, key, value)
}

func (h *kvHandler) get(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.GetKVConfigRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	value, ok := h.kv.get(q.Namespace, q.Key)
	if !ok {
		e := protocol.Errorf(protocol.QueryNotFound, "No config item, Namespace: %s Key: %s", q.Namespace, q.Key)
		return &remoting.Command{Code: e.Code, Remark: e.Remark, EmptyFields: true}, nil
	}
	return &remoting.Command{Header: header.Of(&protocol.GetKVConfigResponse{Value: &value})}, nil
}

func (h *kvHandler) remove(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.DeleteKVConfigRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	shared, err := h.changeShared(x, q.Namespace, q.Key, nil)
	if err == nil && !shared {
		err = h.kv.remove(q.Namespace, q.Key)
	}
	if err != nil {
		h.log.Error("cannot remove key-value setting", "namespace", q.Namespace, "key", q.Key, "err", err)
		return nil, err
	}
	h.log.Info("key-value setting removed", "namespace", q.Namespace, "key", q.Key, "addr", x.Conn.RemoteAddr())
	return mark(&remoting.Command{}, shared), nil
}

func (h *kvHandler) list(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.KVListRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	table, ok := h.kv.list(q.Namespace)
	if !ok {
		return nil, protocol.Errorf(protocol.QueryNotFound, "No config item, Namespace: %s", q.Namespace)
	}
	return jsonBody(&protocol.KVTable{Table: table}), nil
}
