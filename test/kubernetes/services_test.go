// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"context"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

type service struct {
	object
	Spec struct {
		ClusterIP string
		Ports     []struct{ Port int }
	}
}

type endpointSlice struct {
	object
	Endpoints []struct {
		Addresses  []string
		Hostname   string
		Conditions struct{ Ready bool }
	}
}

// directory holds what the Services and their endpoint slices say at one time.
type directory struct {
	names    map[string][]string // the addresses of each DNS name
	backends map[string][]string // the addresses of the ready pods behind each cluster IP
}

var services atomic.Pointer[directory]

// startServices starts the stand-ins for the cluster DNS and for kube-proxy. The tests use that DNS, too.
func startServices() error {
	services.Store(new(directory))
	conn, err := net.ListenPacket("udp", gateway+":53")
	if err != nil {
		return err
	}
	go serveDNS(conn)
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", gateway+":53")
	}}
	go func() {
		for range time.Tick(500 * time.Millisecond) {
			if err := refreshServices(); err != nil {
				log.Printf("read the Services: %v", err)
			}
		}
	}()
	return nil
}

// proxied holds the cluster IPs that have a proxy. Only refreshServices uses the map.
var proxied = map[string]bool{}

func refreshServices() error {
	all, err := list[service]("/api/v1/services")
	if err != nil {
		return err
	}
	endpoints, err := list[endpointSlice]("/apis/discovery.k8s.io/v1/endpointslices")
	if err != nil {
		return err
	}
	d := &directory{names: map[string][]string{}, backends: map[string][]string{}}
	for _, s := range all {
		d.add(s, endpoints)
		if s.Spec.ClusterIP != "None" && s.Metadata.Namespace != "default" && !proxied[s.Spec.ClusterIP] {
			proxied[s.Spec.ClusterIP] = true
			if err := startProxy(s); err != nil {
				return err
			}
		}
	}
	services.Store(d)
	return nil
}

func (d *directory) add(s service, endpoints []endpointSlice) {
	name := s.Metadata.Name + "." + s.Metadata.Namespace + ".svc"
	var ready []string
	for _, slice := range endpoints {
		owner := slice.Metadata.Labels["kubernetes.io/service-name"]
		if owner != s.Metadata.Name || slice.Metadata.Namespace != s.Metadata.Namespace {
			continue
		}
		for _, e := range slice.Endpoints {
			if e.Conditions.Ready {
				ready = append(ready, e.Addresses...)
				d.names[e.Hostname+"."+name] = e.Addresses
			}
		}
	}
	if s.Spec.ClusterIP == "None" {
		d.names[name] = ready
		return
	}
	d.names[name] = []string{s.Spec.ClusterIP}
	d.backends[s.Spec.ClusterIP] = ready
}

func serveDNS(conn net.PacketConn) {
	buffer := make([]byte, 1500)
	for {
		n, from, err := conn.ReadFrom(buffer)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if query.Unpack(buffer[:n]) != nil || len(query.Questions) != 1 {
			continue
		}
		if packed, err := answerDNS(query.ID, query.Questions[0]).Pack(); err == nil {
			_, _ = conn.WriteTo(packed, from)
		}
	}
}

func answerDNS(id uint16, q dnsmessage.Question) *dnsmessage.Message {
	m := &dnsmessage.Message{
		ID: id, Response: true, Authoritative: true,
		Questions: []dnsmessage.Question{q},
	}
	addrs := services.Load().names[strings.TrimSuffix(q.Name.String(), ".")]
	if len(addrs) == 0 {
		m.RCode = dnsmessage.RCodeNameError
	}
	if q.Type != dnsmessage.TypeA {
		return m
	}
	for _, addr := range addrs {
		m.Answers = append(m.Answers, dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: dnsmessage.ClassINET},
			Body:   &dnsmessage.AResource{A: netip.MustParseAddr(addr).As4()},
		})
	}
	return m
}

// startProxy accepts connections at the cluster IP of a Service.
func startProxy(s service) error {
	if err := ip("address add " + s.Spec.ClusterIP + "/32 dev lo"); err != nil {
		return err
	}
	for _, p := range s.Spec.Ports {
		l, err := net.Listen("tcp", net.JoinHostPort(s.Spec.ClusterIP, fmt.Sprint(p.Port)))
		if err != nil {
			return err
		}
		go func() {
			for {
				conn, err := l.Accept()
				if err != nil {
					return
				}
				go forward(conn)
			}
		}()
	}
	return nil
}

// forward connects a client with any ready pod. As with kube-proxy, the connection outlasts the readiness of the pod.
func forward(client net.Conn) {
	defer func() { _ = client.Close() }()
	clusterIP, port, _ := net.SplitHostPort(client.LocalAddr().String())
	backends := services.Load().backends[clusterIP]
	if len(backends) == 0 {
		return
	}
	backend, err := net.Dial("tcp", net.JoinHostPort(backends[rand.N(len(backends))], port))
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(backend, client)
		_ = backend.Close()
	}()
	_, _ = io.Copy(client, backend)
}
