// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import "time"

// Config holds the settings of registration. They may change while the broker runs, except those marked restart.
type Config struct {
	Addrs         []string      `rmq:"namesrvAddr,port=9876"`       // host:port of the name servers; none: the broker does not register
	Period        time.Duration `rmq:"registerNameServerPeriod,ms"` // between two renewals; at least 10 s and at most 60 s are used
	Timeout       time.Duration `rmq:"registerBrokerTimeoutMills,ms,min=1"`
	ForceRegister bool          `rmq:"forceRegister"`                         // false: a full registration is sent only if the name server has another data version
	ActingMaster  bool          `rmq:"enableSlaveActingMaster,restart"`       // sent to name servers; has no other effect yet
	NotActive     time.Duration `rmq:"brokerNotActiveTimeoutMillis,ms,min=1"` // time without heartbeats after which name servers remove the broker; sent only with ActingMaster
	// Split limits a registration to SplitSize topics. Without it a registration is split only if it is too large for a frame.
	// Split registrations require deleteTopicWithBrokerRegistration=false on the name servers.
	Split     bool  `rmq:"enableSplitRegistration"`
	SplitSize int32 `rmq:"splitRegistrationSize,min=2"` // not 1: name servers reject a single topic from a broker that they do not know
}

// UsedPeriod returns Period within its limits.
func (c *Config) UsedPeriod() time.Duration { return min(max(c.Period, minPeriod), maxPeriod) }

// Broker describes the broker to name servers.
type Broker struct {
	Cluster, Name string
	ID            int64
	Addr          string // host:port for servers
	ClientAddr    string // host:port for clients; "": Addr
	HAAddr        string // host:port for slaves
	Perm          int32  // limits the permission of all topics
	Zone          string // the rack of the server, or ""
	Namespaces    bool   // the setting enableNamespaces
	// StateVersion is the epoch of a master that a controller has elected, otherwise 0. Name servers reject a master if they know one
	// with a higher epoch.
	StateVersion int64
}

// mapped returns the address for clients if it is not that for servers, or else "".
func (b *Broker) mapped() string {
	if b.ClientAddr == b.Addr {
		return ""
	}
	return b.ClientAddr
}
