// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"encoding/xml"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRound(t *testing.T) {
	for _, test := range []struct {
		situation string
		copies    func(n int) int // of message n, which arrive after 3 ms. It may block the producer
		p99       float64
		failure   string
	}{
		{situation: "all arrive twice", copies: func(int) int { return 2 }, p99: 3},
		{situation: "the first send blocks", copies: func(n int) int { time.Sleep(time.Duration(max(1-n, 0)) * 100 * time.Millisecond); return 1 }, p99: 93},
		{situation: "a duplicate hides no loss", copies: func(n int) int { return min(n, 2) }, failure: "1 of 1001 messages are missing"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMeter(func() (float64, float64) { return 0, 0 }, func(err error) { t.Error(err) })
			n := 0
			m.producers = append(m.producers, func(body []byte) {
				for range test.copies(n) {
					time.AfterFunc(3*time.Millisecond, func() { m.received(body) })
				}
				n++
				m.confirmed(nil)
			})
			f, err := m.round(t.Context(), 1000, time.Second)
			if f.p99 != test.p99 || !strings.Contains(fmt.Sprint(err), test.failure) || err == nil && math.Abs(f.rate-1000) > 5 {
				t.Errorf("%s: %+v, error %v", test.situation, f, err)
			}
		})
	}
}

func TestChosenCellsBringTheirReferences(t *testing.T) {
	chosen, err := choose(setups, "segments,import")
	var names []string
	for _, u := range chosen {
		for _, c := range u.cells {
			names = append(names, c.name)
		}
	}
	if got := fmt.Sprint(names); got != "[produce-file import pull segments]" || err != nil {
		t.Errorf("cells %s, error %v", got, err)
	}
	if chosen, err := choose(setups, "*@far"); len(chosen) != 1 || chosen[0].delay == 0 || err != nil {
		t.Errorf("a pattern selects %d setups, error %v", len(chosen), err)
	}
	if _, err := choose(setups, "send,sned"); err == nil {
		t.Error("an unknown cell is accepted")
	}
}

func TestChosenTablesBringAllTheirContests(t *testing.T) {
	chosen, err := chooseContests("grpc,sending")
	var names []string
	for _, c := range chosen {
		names = append(names, c.table+":"+c.variant)
	}
	if got := fmt.Sprint(names); got != "[sending:sync sending:async grpc:]" || err != nil {
		t.Errorf("contests %s, error %v", got, err)
	}
	if _, err := chooseContests("grpc,gprc"); err == nil {
		t.Error("an unknown table is accepted")
	}
}

func TestReportsOfLoads(t *testing.T) {
	const bench = `note
{"brokers":["a:1"],"messages":90,"messagesPerSecond":45.5,"failed":{"SYSTEM_BUSY (2)":3},"lost":1,"latency":{"p99":2,"p999":7}}
error`
	if got, err := parseBench([]byte(bench)); fmt.Sprint(got) != "{90 4 45.5 2 7 [a:1]}" || err != nil {
		t.Errorf("goddard bench: %+v, error %v", got, err)
	}
	if _, err := parseBench([]byte("no route")); err == nil {
		t.Error("an output without a result is accepted")
	}
	if got := parseFields("send total=90 msgs_per_s=45 bad=3 wrong=1 p99_ms=2.5\n"); fmt.Sprint(got) != "{90 4 45 2.5 0 []}" {
		t.Errorf("grpcload: %+v", got)
	}
}

func TestPlot(t *testing.T) {
	middle := medians([]figures{{rate: 1, p99: 10}, {rate: 10_000, p99: 99}, {rate: 20_000, p99: 2}})
	svg := plot([]result{
		{system: goddard, paced: []figures{{rate: 1000, p99: 1}}, top: []figures{middle}},
		{system: kafka, top: []figures{{rate: 100_000, p99: 100}}},
	}, false)
	var picture struct {
		Lines []struct {
			Points string `xml:"points,attr"`
		} `xml:"polyline"`
	}
	if err := xml.Unmarshal([]byte(svg), &picture); err != nil || fmt.Sprint(picture.Lines) != "[{70,370 380,220} {690,70}]" {
		t.Errorf("lines %v, error %v", picture.Lines, err)
	}
}

func TestInvalidOptions(t *testing.T) {
	for _, arg := range []string{
		"-rates=", "-rates=1000,0", "-systems=pulsar", "-rounds=0", "-round=0s", "-paced-round=1ms", "kafka",
	} {
		if _, err := parseOptions([]string{arg}); err == nil {
			t.Errorf("%s is accepted", arg)
		}
	}
}
