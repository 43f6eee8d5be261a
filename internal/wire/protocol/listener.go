// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Requests of listeners. Goddard only.
const (
	GetListeners  int32 = 906100 // admin to name server or listener; the response is a ListenerList
	SetListener   int32 = 906101 // admin to name server or listener, with a SetListenerHeader; the response is a ListenerList
	OpenTunnel    int32 = 906102 // admin to listener, with an OpenTunnelHeader
	DeclareOrigin int32 = 906103 // listener to server, with an OriginHeader
)

// ListenerField is in the header of the responses that a listener has fetched from a name server. Its value is the name of the listener.
const ListenerField = "goddardListener"

// FlagInnerAddresses is a flag of a request to a listener. The response then has the servers' own addresses, which are those for OpenTunnel.
const FlagInnerAddresses = 1 << 17

// OpenTunnelHeader is the header of OPEN_TUNNEL, after which a listener passes all requests of the connection to one server. The response is
// QUERY_NOT_FOUND if the cluster has no server at the address.
type OpenTunnelHeader struct {
	Addr string `header:"addr,required"`
}

// TunnelRefusedField is in the response to OPEN_TUNNEL if the server's machine has refused the connection, so that the server does not run.
const TunnelRefusedField = "connectionRefused"

// OriginHeader is the header of DECLARE_ORIGIN: all further requests of the connection are those of this client.
type OriginHeader struct {
	Addr     string `header:"addr,required"`
	Local    bool   `header:"local"`
	HasKey   bool   `header:"hasKey"`
	CertUser string `header:"certUser,omitempty"`
	// Relay is a random id of the relaying process. A process that sends it answers GET_SERVER_IDENTITY on the
	// connection, and sends EndLongPollsHeader.ClientLeft.
	Relay string `header:"relay,omitempty"`
}

// EnforcesField is in the response to DECLARE_ORIGIN if the server enforces access control.
const EnforcesField = "enforcesAccess"

// SetListenerHeader is the header of SET_LISTENER, which changes the advertised address of a listener.
type SetListenerHeader struct {
	Name       string `header:"name,required"`
	Advertised string `header:"advertised,required"`
	// Reset restores the address from the server's configuration. Advertised is ignored then.
	Reset bool `header:"reset,omitempty"`
}

// ListenerList describes the listeners of one server.
type ListenerList struct {
	Listeners []ListenerInfo `json:"listeners"`
	Servers   []string       `json:"servers"` // the name servers of its cluster; empty without controllers
}

// ListenerInfo describes a listener.
type ListenerInfo struct {
	Advertised  string            `json:"advertised"` // "": the address at which a client has arrived
	Bind        string            `json:"bind"`
	Connections int32             `json:"connections"`
	Durable     bool              `json:"durable"`          // the server advertises the same address after a restart
	Groups      map[string]string `json:"groups,omitempty"` // advertised addresses of the broker groups that have their own port
	Name        string            `json:"name"`
}
