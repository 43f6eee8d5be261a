// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/transport/admission"
)

// ProxyProtocolKey is the name of the setting that lists the load balancers whose PROXY headers are accepted.
const ProxyProtocolKey = admission.TrustKey

// ParseAddresses parses a list of IP addresses and CIDR ranges, such as "10.0.0.7" and "10.1.0.0/16".
func ParseAddresses(list []string) ([]netip.Prefix, error) {
	var prefixes []netip.Prefix
	for _, text := range list {
		prefix, err := netip.ParsePrefix(text)
		if ip, ipErr := netip.ParseAddr(text); ipErr == nil && ip.Zone() == "" {
			prefix, err = netip.PrefixFrom(ip, ip.BitLen()), nil
		}
		if err != nil || prefix.Addr().Is4In6() {
			return nil, fmt.Errorf("%q is neither an IP address nor a range such as 10.1.0.0/16", text)
		}
		prefixes = append(prefixes, prefix)
	}
	return prefixes, nil
}

// skipProxyHeader consumes the PROXY header at the start of the connection, if there is one, and makes its address
// the remote address. done is false while more bytes are needed.
func (c *Conn) skipProxyHeader() (done bool, err error) {
	skipped, done, err := c.sender.SkipHeader(c.in.unread(), c.cfg.ProxyProtocolFrom)
	c.in.r += skipped
	if c.sender.Addr != c.RemoteAddrPort() {
		c.setRemote(c.sender.Addr, "")
	}
	if errors.Is(err, admission.ErrMalformed) {
		return false, badFrame(err.Error())
	}
	return done, err
}
