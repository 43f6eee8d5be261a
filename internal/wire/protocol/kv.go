// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Requests for the key-value settings of name servers: 100, 101, 102, 219.

// NamespaceOrderTopics is the namespace of ordered topics. The key is the topic and the value lists the number of queues
// per broker: "broker-a:4;broker-b:4". It is the only namespace that name servers use themselves.
const NamespaceOrderTopics = "ORDER_TOPIC_CONFIG"

// PutKVConfigRequest is the header of PUT_KV_CONFIG (100). The fields are pointers because a name server treats an empty
// value and a missing one differently.
type PutKVConfigRequest struct {
	Namespace *string `header:"namespace"`
	Key       *string `header:"key"`
	Value     *string `header:"value"`
}

// GetKVConfigRequest is the header of GET_KV_CONFIG (101). The response is QUERY_NOT_FOUND if there
// is no such key.
type GetKVConfigRequest struct {
	Namespace string `header:"namespace"`
	Key       string `header:"key"`
}

// GetKVConfigResponse is the header of the response to GET_KV_CONFIG (101).
type GetKVConfigResponse struct {
	Value *string `header:"value"`
}

// DeleteKVConfigRequest is the header of DELETE_KV_CONFIG (102).
type DeleteKVConfigRequest struct {
	Namespace string `header:"namespace"`
	Key       string `header:"key"`
}

// KVListRequest is the header of GET_KVLIST_BY_NAMESPACE (219), answered with a KVTable or QUERY_NOT_FOUND.
type KVListRequest struct {
	Namespace string `header:"namespace"`
}
