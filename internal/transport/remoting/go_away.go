// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

// A server that stops must not close a connection on which a request may be on its way: the client could not know whether the request was
// executed. It announces the stop and continues to serve the connection until the client has closed it:
//
//	server ── GO_AWAY ──────────> client   starts no more calls on the connection
//	server <── earlier requests ─ client
//	server ── responses ────────> client   closes the connection when no call is left
//
// The announcement is a response that belongs to no request. RocketMQ's clients would log it as an error, so only Goddard's clients
// and listeners receive it. The connections of others are closed by the server, see Conn.drain.

const (
	codeGoAway = 1500
	// goAwayVersion is the last version of RocketMQ without GO_AWAY. RocketMQ's own Go client has an older one.
	goAwayVersion = 475
)

// PeerIsGoddard reports whether the peer is Goddard's SDK or another Goddard server.
func (c *Conn) PeerIsGoddard() bool {
	language, version := c.Peer()
	return language == LanguageGo && version > goAwayVersion
}

// announceStop asks the peer to close the connection. If the peer would not understand that, the connection is drained.
func (c *Conn) announceStop() {
	o := c.Origin()
	relayed := o != nil && o.Relay != "" // The peer is a listener, although it sends the version of its client.
	if !relayed && !c.PeerIsGoddard() {
		c.stopReading()
		return
	}
	c.requests.Add(1) // every response is counted
	_ = c.write(&Command{Code: codeGoAway, Remark: "the server stops"}, meta{
		opaque: -1, flag: FlagResponse | FlagOneway, version: c.cfg.Version, language: c.cfg.Language, serializer: c.responseSerializer(JSON),
	}, true)
}

// announcesStop reports whether a response is the announcement above.
func (c *Command) announcesStop() bool { return c.Code == codeGoAway && c.IsOneway() }
