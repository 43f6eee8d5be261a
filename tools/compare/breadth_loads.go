// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

// This file has those loads of the cells that no other program provides.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/goddard-mq/goddard/client"
)

// printedCount matches the number of messages in the output of grpcload and goddard bench.
var printedCount = regexp.MustCompile(`(?: total=|"messages": ?)(\d+)`)

// shell returns a step that runs a script. Its result is count, plus the numbers that the script prints.
func shell(count int, script string) step {
	return func(s *server) (int, error) {
		out, err := s.run(script)
		sum := count
		for _, found := range printedCount.FindAllSubmatch(out, -1) {
			n, _ := strconv.Atoi(string(found[1]))
			sum += n
		}
		return sum, err
	}
}

var httpClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}, Timeout: patience}

// request returns the body of a successful response of the console's port.
func (s *server) request(method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(s.ctx, method, "http://"+s.addr(healthPort)+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.SetBasicAuth("admin", s.password)
	resp, err := httpClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s: %.200s", path, resp.Status, answer)
	}
	return answer, err
}

// repeat calls f on some goroutines, for a second or until the results add up to most. It returns their sum.
func repeat(goroutines, most int, f func() (int, error)) (int, error) {
	var sum atomic.Int64
	var all sync.WaitGroup
	errs := make([]error, goroutines)
	end := time.Now().Add(time.Second)
	for i := range errs {
		all.Go(func() {
			for n := 0; errs[i] == nil && time.Now().Before(end) && sum.Load() < int64(most); sum.Add(int64(n)) {
				n, errs[i] = f()
			}
		})
	}
	all.Wait()
	return int(sum.Load()), errors.Join(errs...)
}

// httpSend sends requests with count messages of a size.
func httpSend(count, size int) step {
	path, senders := "/api/v1/topics/out/messages", 16
	body := fmt.Sprintf(`{"keys":"k","body":%q}`, strings.Repeat("x", size))
	if count > 1 {
		path, senders = path+"/batch", 4
		body = `{"messages":[` + strings.Repeat(body+",", count-1) + body + "]}"
	}
	return func(s *server) (int, error) {
		return repeat(senders, 1e6, func() (int, error) {
			answer, err := s.request("POST", path, []byte(body))
			return bytes.Count(answer, []byte(`"id":`)), err
		})
	}
}

func httpReceive(s *server) (int, error) {
	group := "/api/v1/groups/" + s.fresh()
	return repeat(4, 35_000, func() (int, error) {
		var got struct{ Messages []struct{ Receipt string } }
		answer, err := s.request("POST", group+"/receive", []byte(`{"topic":"plain","waitSeconds":1}`))
		if err == nil {
			err = json.Unmarshal(answer, &got)
		}
		if err != nil {
			return 0, err
		}
		var receipts []string
		for _, m := range got.Messages {
			receipts = append(receipts, m.Receipt)
		}
		body, _ := json.Marshal(map[string]any{"receipts": receipts})
		_, err = s.request("POST", group+"/acknowledge", body)
		return len(receipts), err
	})
}

func scrape(s *server) (int, error) {
	return repeat(1, 100, func() (int, error) {
		_, err := s.request("GET", "/metrics", nil)
		return 1, err
	})
}

func kafkaProduce(topic string, count int) step {
	return func(s *server) (int, error) {
		k, err := kgo.NewClient(kgo.SeedBrokers(s.addr(kafkaPort)), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
		if err != nil {
			return 0, err
		}
		defer k.Close()
		results := kgo.AbortingFirstErrPromise(k)
		value := make([]byte, 100)
		for range count {
			k.Produce(s.ctx, kgo.SliceRecord(value), results.Promise())
		}
		return count, results.Err()
	}
}

// kafkaFetch reads some messages of the topic "small".
func kafkaFetch(wanted int) step {
	return func(s *server) (count int, err error) {
		k, err := kgo.NewClient(kgo.SeedBrokers(s.addr(kafkaPort)), kgo.ConsumeTopics("small"))
		if err != nil {
			return 0, err
		}
		defer k.Close()
		ctx, cancel := context.WithTimeout(s.ctx, patience)
		defer cancel()
		for count < wanted && err == nil {
			fetches := k.PollFetches(ctx)
			count += fetches.NumRecords()
			err = fetches.Err()
		}
		return count, err
	}
}

// handle runs a consumer of Goddard's client until it has answered count messages of a topic with result.
func (s *server) handle(group, topic string, count int, result error, options ...client.ConsumerOption) (int, error) {
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	var handled atomic.Int64
	handler := func(context.Context, *client.Received) error {
		if handled.Add(1) == int64(count) {
			cancel()
		}
		return result
	}
	c, err := client.NewConsumer(group, append(options, client.NameServers(s.addr(nameServerPort)),
		client.Subscribe(topic, client.Tags("*"), handler), client.StartAt(client.Beginning()))...)
	if err != nil {
		return 0, err
	}
	if err := c.Run(ctx); handled.Load() < int64(count) {
		return 0, fmt.Errorf("only %d messages have arrived: %w", handled.Load(), errors.Join(err, ctx.Err()))
	}
	return count, nil
}

func consume(count int, broadcast bool) step {
	return func(s *server) (int, error) {
		if broadcast {
			return s.handle(s.fresh(), "small", count, nil, client.Broadcast(), client.OffsetDir(s.dir))
		}
		return s.handle(s.fresh(), "small", count, nil)
	}
}

// bury gives the group "dead" its dead letters.
func bury(s *server) (int, error) {
	if _, err := s.run(fmt.Sprintf(`"$G" topic create doomed && head -%d lines >few && "$G" produce doomed -q --file few`, deadLetters)); err != nil {
		return 0, err
	}
	return s.handle("dead", "doomed", deadLetters, client.DeadLetter(errors.New("on purpose")), client.Logger(slog.New(slog.DiscardHandler)))
}

// moveToSegments lets the log files expire, so that a topic with a long retention time leaves the log.
func moveToSegments(s *server) (int, error) {
	hour := time.Now().Hour()
	files, _ := filepath.Glob(filepath.Join(s.dir, "data/store/commitlog/[0-9]*[0-9]"))
	_, err := s.run(fmt.Sprintf(`"$G" topic create out && "$G" produce out -q --file lines --count 3
		"$G" config set fileReservedTime=0 'deleteWhen=%02d;%02d' --force`, hour, (hour+1)%24))
	if err != nil {
		return 0, err
	}
	return 0, retry(s.ctx, func(context.Context) error {
		if _, err := os.Stat(files[len(files)-1]); err == nil {
			return errors.New("the log still has the messages")
		}
		return nil
	})
}

func awaitAge(age time.Duration) step {
	return func(s *server) (int, error) {
		time.Sleep(time.Until(s.started.Add(age)))
		return 0, nil
	}
}
