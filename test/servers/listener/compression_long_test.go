// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// largeBytes is the size of a largeText. It is far above what the servers of an idle cluster send during one read.
const largeBytes = 400_000

// largeText returns a body that compresses to about a quarter.
func largeText(seed uint64) string {
	rng := rand.New(rand.NewPCG(seed, 0))
	var b []byte
	for len(b) < largeBytes {
		b = fmt.Appendf(b, "order %016x of customer %d is paid, and waits for the carrier; ", rng.Uint64(), rng.IntN(9999))
	}
	return string(b[:largeBytes])
}

var responseMetric = regexp.MustCompile(`(?m)^goddard_response_(plain|sent)_bytes_total (\S+)$`)

// responseBytes returns the sums of the metrics of compressed responses.
func (s *site) responseBytes() (plain, sent float64) {
	sums := map[string]float64{}
	for _, m := range s.Servers {
		for _, found := range responseMetric.FindAllStringSubmatch(s.metricsOf(m), -1) {
			value, err := strconv.ParseFloat(found[2], 64)
			check(s.t, err)
			sums[found[1]] += value
		}
	}
	return sums["plain"], sums["sent"]
}

// wantCompressed checks that servers compress at least one largeText during a step. It returns the bytes of all connections.
func (s *site) wantCompressed(what string, step func()) (onNetwork int64) {
	s.t.Helper()
	plainBefore, sentBefore := s.responseBytes()
	networkBefore := s.SentBytes.Load()
	step()
	onNetwork = s.SentBytes.Load() - networkBefore
	plain, sent := s.responseBytes()
	plain -= plainBefore
	sent -= sentBefore
	s.t.Logf("%s: %.0f bytes were sent as %.0f, and the network has carried %d", what, plain, sent, onNetwork)
	if plain < largeBytes || sent > plain/3 {
		s.t.Errorf("%s is not compressed", what)
	}
	return onNetwork
}

// fetchWithKafka returns the encoded response to a fetch of the first message in the topic orders.
func (s *site) fetchWithKafka() []byte {
	conn, err := s.dial(s.t.Context(), "10.8.0.1:9092")
	check(s.t, err)
	defer conn.Close()
	req := &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxWaitMillis: 1000, MaxBytes: largeBytes + 2000}
	req.Topics = []kmsg.FetchRequestTopic{{
		Topic:      "orders",
		Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: req.MaxBytes}},
	}}
	_, err = conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1))
	check(s.t, err)
	var size int32
	check(s.t, binary.Read(conn, binary.BigEndian, &size))
	resp := make([]byte, size)
	_, err = io.ReadFull(conn, resp)
	check(s.t, err)
	return resp
}

// receiveWithHTTP returns the response with the first message in the topic orders for a new group.
func (s *site) receiveWithHTTP() []byte {
	var password string
	for _, m := range s.Servers {
		password = cmp.Or(password, testrun.FirstPassword(m.Disk, m.Output()))
	}
	url := fmt.Sprintf("http://10.8.0.1:8080/api/v1/groups/g%d/receive", time.Now().UnixNano())
	req, err := http.NewRequest(http.MethodPost, url, strings.NewReader(`{"topic": "orders", "max": 1}`))
	check(s.t, err)
	req.SetBasicAuth("admin", password)
	req.Header.Set("Content-Type", "application/json")
	resp, err := (&http.Transport{DisableKeepAlives: true, DisableCompression: true, DialContext: s.DialContext}).RoundTrip(req)
	check(s.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	check(s.t, err)
	return body
}

func firstLogFile(m *server) string {
	return filepath.Join(m.Data, "store", "commitlog", segment.Name(0))
}

// placeInLog returns the offset of a text in the first log file of a server, or -1.
func (s *site) placeInLog(m *server, text string) int64 {
	content, err := vfs.ReadFile(m.Disk, firstLogFile(m))
	check(s.t, err)
	return int64(bytes.Index(content, []byte(text)))
}

func TestResponsesBetweenRacksAreCompressed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		// With a small cache, the master cannot repair its log from its own memory.
		const smallLog = " --set mappedFileSizeCommitLog=16777216 --set tailCacheBytes=65536"
		s := newSite(t)
		line := "server --groups 1 --set brokerName=broker-a --kafka-listen :9092 --listener " + outside + smallLog +
			" --join " + strings.Join([]string{testsite.Host(0), testsite.Host(1), testsite.Host(2)}, ",")
		for i := range 3 {
			s.Start(strings.Fields(fmt.Sprint(line, " --rack r", i))...)
		}
		s.AwaitFormed(testsite.Members{NameServers: s.NameServers()})
		s.behind.Store(s.Servers[0])
		time.Sleep(settleTime)
		s.run("topic create orders --queues 1")
		master := s.relayFor("broker-a")
		w, c := s.connect(balancer), s.connectGRPC(balancer)
		first, second := largeText(1), largeText(2)
		for _, body := range []string{first, "between", second, "last"} {
			w.want(protocol.Success, send("broker-a", body))
		}

		for what, read := range map[string]func() []byte{
			"a relayed pull":  func() []byte { return w.call(pull("broker-a", 0)).Body },
			"a gRPC pull":     func() []byte { return (<-c.pull()).GetBody() },
			"a Kafka fetch":   s.fetchWithKafka,
			"an HTTP receive": s.receiveWithHTTP,
		} {
			read() // The first response of a connection precedes the agreement.
			onNetwork := s.wantCompressed(what, func() {
				if got := read(); !bytes.Contains(got, []byte(first)) {
					t.Errorf("%s has returned %.300q", what, got)
				}
			})
			if onNetwork > largeBytes*7/4 { // The client gets plain bytes.
				t.Errorf("%s has crossed the network twice in plain text", what)
			}
		}

		s.wantCompressed("a backup", func() { s.run("backup create file://" + t.TempDir()) })

		// The repair of the first message opens the connection.
		s.wantCompressed("a repair", func() {
			for range 3 { // The first messages leave the cache.
				w.want(protocol.Success, send("broker-a", strings.Repeat("x", 900_000)))
			}
			file, err := master.Disk.Open(firstLogFile(master), os.O_RDWR)
			check(t, err)
			_, errFirst := file.WriteAt(make([]byte, 100), s.placeInLog(master, first))
			_, errSecond := file.WriteAt(make([]byte, 100), s.placeInLog(master, second))
			check(t, errors.Join(errFirst, errSecond, file.Close()))
			s.run("cluster scrub")
			if s.placeInLog(master, first) < 0 || s.placeInLog(master, second) < 0 {
				t.Error("the damage has stayed")
			}
		})

		s.wantCompressed("a mirror", func() {
			mirror := s.Start(strings.Fields("server --mirror " + master.Host + smallLog)...)
			time.Sleep(settleTime)
			if s.placeInLog(mirror, second) < 0 {
				t.Error("the mirror lacks a message")
			}
		})
	})
}

func TestResponsesWithSecretsAreNotCompressed(t *testing.T) {
	t.Parallel()
	for code, parts := range map[int32][]string{
		protocol.ReadBackup:      {protocol.BackupSecrets, protocol.BackupPasswords},
		protocol.ReadForMirror:   {protocol.MirrorMetadata},
		protocol.AuthGetUser:     {protocol.BackupLog},
		protocol.AuthListUser:    {""},
		protocol.ChangeUser:      {""},
		protocol.GetBrokerConfig: {""},
	} {
		for _, part := range parts {
			if confidential.MayCompress(request(code, "part="+part, "")) {
				t.Errorf("%s with the part %q may be compressed", protocol.CodeName(code), part)
			}
		}
	}
}
