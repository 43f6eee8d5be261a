// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zlib"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// RegisterBrokerBody is the body of REGISTER_BROKER (103): the topics of a broker. An empty FilterServerList removes the
// registered filter servers, a nil one keeps them.
type RegisterBrokerBody struct {
	FilterServerList []string           `json:"filterServerList"`
	Topics           TopicConfigWrapper `json:"topicConfigSerializeWrapper"`
	// Deleted has the topics that an elected Goddard master has deleted since RegisterBrokerRequest.After.
	Deleted []string `json:"goddardDeleted,omitempty"`
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (b *RegisterBrokerBody) JSONDefaults() { *b = RegisterBrokerBody{FilterServerList: []string{}} }

// Limits of a registration: inflated bytes, and topics. Topic lines can be so short and compress so well that a small
// request could need a gigabyte of memory without the second limit.
const (
	maxRegisterBytes  = 64 << 20
	maxRegisterTopics = 100_000
)

func tooManyTopics(n int) error {
	return fmt.Errorf("%d topics, the limit is %d: set enableSplitRegistration=true on the broker", n, maxRegisterTopics)
}

// DecodeRegisterBody decodes the body of REGISTER_BROKER. Since V3_0_11 it is a RegisterBrokerBody, before that only a
// TopicConfigWrapper. An empty body means no topics and data version zero.
//
// Brokers of 5.x can send a compressed body without setting compressed in the header. A zlib stream is therefore always
// recognized; no JSON text begins like one.
func DecodeRegisterBody(body []byte, version int32, compressed bool) (*RegisterBrokerBody, error) {
	b := new(RegisterBrokerBody)
	b.JSONDefaults()
	if version < V3_0_11 {
		b.FilterServerList = nil
	}
	if len(body) == 0 {
		return b, nil
	}
	var err error
	switch {
	case version < V3_0_11:
		err = javajson.UnmarshalUntrusted(body, &b.Topics)
	case compressed || isZlib(body):
		err = b.inflate(body, version)
	default:
		err = javajson.UnmarshalUntrusted(body, b)
	}
	if err != nil {
		return nil, fmt.Errorf("decode registration: %w", err)
	}
	if n := max(len(b.Topics.TopicConfigTable), len(b.Topics.TopicQueueMappingInfoMap), len(b.Deleted)); n > maxRegisterTopics {
		return nil, fmt.Errorf("decode registration: %w", tooManyTopics(n))
	}
	b.Topics.fillNames()
	return b, nil
}

// fillNames removes null entries, and sets missing topic names from the keys of the table.
func (w *TopicConfigWrapper) fillNames() {
	for name, c := range w.TopicConfigTable {
		switch {
		case c == nil:
			delete(w.TopicConfigTable, name)
		case c.TopicName == "":
			c.TopicName = name
		}
	}
	maps.DeleteFunc(w.TopicQueueMappingInfoMap, func(_ string, m *TopicQueueMappingInfo) bool { return m == nil })
}

// isZlib reports whether b begins with the header of a zlib stream (RFC 1950: deflate, and a multiple of 31).
func isZlib(b []byte) bool {
	return len(b) > 2 && b[0] == 0x78 && binary.BigEndian.Uint16(b)%31 == 0
}

// inflate decodes the compressed form, a zlib stream of
//
//	int32 n, n bytes     data version, JSON
//	int32 topics
//	  int32 n, n bytes   each: name readQueues writeQueues perm filterType [attributes JSON], separated by spaces
//	int32 n, n bytes     filter servers, JSON list
//	int32 mappings       since V5_0_0
//	  int32 n, n bytes   each: TopicQueueMappingInfo, JSON
func (b *RegisterBrokerBody) inflate(body []byte, version int32) error {
	z, err := zlib.NewReader(bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("inflate: %w", err)
	}
	plain, err := io.ReadAll(io.LimitReader(z, maxRegisterBytes+1))
	if err != nil {
		return fmt.Errorf("inflate: %w", err)
	}
	if len(plain) > maxRegisterBytes {
		return fmt.Errorf("more than %d bytes after decompression", maxRegisterBytes)
	}
	r := &pieces{rest: plain}
	if v := r.next(); r.err == nil {
		r.err = javajson.UnmarshalUntrusted(v, &b.Topics.DataVersion)
	}
	b.Topics.TopicConfigTable = map[string]*TopicConfig{}
	topics := r.count()
	if topics > maxRegisterTopics {
		return tooManyTopics(topics)
	}
	for range topics {
		c, err := parseTopicLine(string(r.next()))
		if r.err != nil {
			break
		}
		if err != nil {
			return err
		}
		b.Topics.TopicConfigTable[c.TopicName] = c
	}
	if v := r.next(); r.err == nil {
		r.err = javajson.UnmarshalUntrusted(v, &b.FilterServerList)
	}
	if version >= V5_0_0 {
		b.inflateMappings(r)
	}
	return r.err
}

func (b *RegisterBrokerBody) inflateMappings(r *pieces) {
	b.Topics.TopicQueueMappingInfoMap = map[string]*TopicQueueMappingInfo{}
	mappings := r.count()
	if mappings > maxRegisterTopics {
		r.err = tooManyTopics(mappings)
		return
	}
	for range mappings {
		m := new(TopicQueueMappingInfo)
		if v := r.next(); r.err == nil {
			r.err = javajson.UnmarshalUntrusted(v, m)
		}
		if r.err != nil {
			return
		}
		b.Topics.TopicQueueMappingInfoMap[m.Topic] = m
	}
}

// pieces splits rest into length-prefixed pieces. After an error all results are empty.
type pieces struct {
	rest []byte
	err  error
}

var errShortPieces = errors.New("unexpected end of data")

func (p *pieces) int32() int {
	if p.err != nil {
		return 0
	}
	if len(p.rest) < 4 {
		p.err = errShortPieces
		return 0
	}
	n := int32(binary.BigEndian.Uint32(p.rest))
	p.rest = p.rest[4:]
	if n < 0 {
		p.err = fmt.Errorf("invalid length %d", n)
		return 0
	}
	return int(n)
}

// count reads the number of pieces that follow. Each has at least four bytes.
func (p *pieces) count() int {
	n := p.int32()
	if n > len(p.rest)/4 {
		p.err = errShortPieces
		return 0
	}
	return n
}

func (p *pieces) next() []byte {
	n := p.int32()
	if n > len(p.rest) {
		p.err = errShortPieces
	}
	if p.err != nil {
		return nil
	}
	piece := p.rest[:n]
	p.rest = p.rest[n:]
	return piece
}

// parseTopicLine parses the result of formatTopicLine (RocketMQ: TopicConfig.decode).
func parseTopicLine(line string) (*TopicConfig, error) {
	name, rest, _ := strings.Cut(line, " ")
	var words [4]string
	for i := range words {
		words[i], rest, _ = strings.Cut(rest, " ")
	}
	c := NewTopicConfig(name)
	for i, at := range []*int32{&c.ReadQueueNums, &c.WriteQueueNums, &c.Perm} {
		n, err := strconv.ParseInt(words[i], 10, 32)
		if err != nil || name == "" {
			return nil, fmt.Errorf("malformed topic %.100q", line)
		}
		*at = int32(n)
	}
	c.TopicFilterType = TopicFilterType(words[3])
	if rest != "" {
		var attributes map[string]string
		if err := javajson.Unmarshal([]byte(rest), &attributes); err == nil && attributes != nil {
			c.Attributes = attributes // invalid ones are ignored, as in RocketMQ: name servers do not use them
		}
	}
	return c, nil
}

func formatTopicLine(c *TopicConfig) string {
	line := fmt.Sprintf("%s %d %d %d %s", c.TopicName, c.ReadQueueNums, c.WriteQueueNums, c.Perm, c.TopicFilterType)
	if c.Attributes != nil {
		line += " " + string(javajson.Marshal(c.Attributes, javajson.Standard))
	}
	return line
}

// CompressRegisterBody returns the compressed form of b. version must be the version in the header of the request. The
// compressed form does not contain Order and TopicSysFlag of topics.
func CompressRegisterBody(b *RegisterBrokerBody, version int32) ([]byte, error) {
	var plain []byte
	piece := func(p []byte) {
		plain = binary.BigEndian.AppendUint32(plain, uint32(len(p)))
		plain = append(plain, p...)
	}
	piece(javajson.Marshal(&b.Topics.DataVersion, javajson.Bare))
	plain = binary.BigEndian.AppendUint32(plain, uint32(len(b.Topics.TopicConfigTable)))
	for _, c := range b.Topics.TopicConfigTable {
		piece([]byte(formatTopicLine(c)))
	}
	servers := b.FilterServerList
	if servers == nil {
		servers = []string{}
	}
	piece(javajson.Marshal(servers, javajson.Bare))
	if version >= V5_0_0 {
		plain = binary.BigEndian.AppendUint32(plain, uint32(len(b.Topics.TopicQueueMappingInfoMap)))
		for _, m := range b.Topics.TopicQueueMappingInfoMap {
			piece(javajson.Marshal(m, javajson.Bare))
		}
	}
	var out bytes.Buffer
	z, err := zlib.NewWriterLevel(&out, zlib.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := z.Write(plain); err != nil {
		return nil, err
	}
	if err := z.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}
