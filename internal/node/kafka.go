// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"fmt"
	"net"
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/kafka"
)

// KafkaConfig is the configuration of the Kafka endpoint, which needs a broker in its process.
type KafkaConfig struct {
	Listen string // HOST:PORT
	// Advertise is the HOST:PORT that clients are told to connect to. If it is "", they get the host that the broker
	// advertises, or that of Listen if it is a particular one.
	Advertise string
}

// Advertised returns the address that clients are told to connect to. The broker listens on brokerBind and advertises
// brokerHost, and the endpoint has opened port.
func (c *KafkaConfig) Advertised(brokerBind, brokerHost, port string) string {
	if c.Advertise != "" {
		return c.Advertise
	}
	host, _, _ := net.SplitHostPort(c.Listen)
	if isUnspecified(host) || host == brokerBind {
		host = brokerHost
	}
	return net.JoinHostPort(host, port)
}

// kafkaRole is the Kafka endpoint as a role.
type kafkaRole struct{ *kafka.Server }

func (kafkaRole) ChangeSettings([]config.KV) error { return nil }
func (kafkaRole) Leave()                           {}

// startKafka serves Kafka's clients. It is stopped before the brokers, which answer its last requests.
func (n *node) startKafka(context.Context) error {
	if n.cfg.Kafka == nil {
		return nil
	}
	advertised, err := n.kafkaAddress()
	if err != nil {
		return fmt.Errorf("start the %s: %w", RoleKafka, err)
	}
	server, err := kafka.New(kafka.Config{
		Advertised:  advertised,
		Balancers:   n.cfg.balancers(),
		NameServers: n.kafkaNameServers,
		Broker:      n.local.kafkaSettings,
		Dial: n.compression.Dialer(func(ctx context.Context, addr string) (net.Conn, error) {
			return n.dialAsServer(ctx, n.local.reach(addr))
		}),
		Guard:   n.users.Guard(),
		Quotas:  n.quotas,
		TLS:     n.tls,
		Logins:  n.plainLogins,
		Memory:  n.cfg.Memory,
		Metrics: n.registry,
		Logger:  n.log,
	})
	if err != nil {
		return fmt.Errorf("start the %s: %w", RoleKafka, err)
	}
	n.kafka = server
	n.startEntrance(RoleKafka, kafkaRole{server}, n.ports.kafka)
	n.self.kafka.Store(&advertised)
	n.health.set(RoleKafka)
	return nil
}

// kafkaAddress returns the address that the endpoint advertises.
func (n *node) kafkaAddress() (string, error) {
	identity := n.cfg.Broker.Identity
	if all := n.local.all(); len(all) > 0 {
		identity = all[0].Config().Identity
	} else if n.cfg.Kafka.Advertise == "" { // An added server has no broker yet, so find the host as its brokers will.
		if _, _, err := identity.Advertise(n.key, brokerconfig.ThisMachine); err != nil {
			return "", err
		}
	}
	host, _, _ := net.SplitHostPort(identity.ClientAddr())
	return n.cfg.Kafka.Advertised(identity.Bind, host, strconv.Itoa(int(portOf(n.ports.kafka)))), nil
}

// kafkaNameServers returns the name servers of the cluster.
func (n *node) kafkaNameServers() []string {
	if addrs := n.local.nameServers(); len(addrs) > 0 {
		return addrs
	}
	return n.ownNameServers()
}

// kafkaSettings returns the settings of the first broker. Without a broker, the endpoint serves nobody.
func (l *localBrokers) kafkaSettings() kafka.BrokerSettings {
	servers := l.all()
	if len(servers) == 0 {
		return kafka.BrokerSettings{}
	}
	c := servers[0].Config()
	return kafka.BrokerSettings{
		Cluster:       c.Identity.Cluster,
		Upgraded:      servers[0].Broker().FinishedFormat() >= dataformat.Full,
		Format:        servers[0].Broker().FinishedFormat(),
		AutoCreate:    c.Topics.AutoCreate,
		BodyBytes:     c.Store.BodyLimit(),
		PropertyBytes: c.Store.PropertyLimit(),
	}
}
