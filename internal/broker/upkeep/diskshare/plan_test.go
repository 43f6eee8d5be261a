// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diskshare

import (
	"fmt"
	"strings"
	"testing"
)

// queueOf returns a queue with one letter for each message of 10 bytes: x for stale, s for spare, o for optional, f for
// firm, ? for undecided, and u for unclaimed. A "|" marks where the log begins, and each ">" the end of a log file of
// 100 bytes. A "#" stands for a firm message of 500 bytes.
func queueOf(topic, messages string) *Queue {
	q := &Queue{Topic: topic}
	file := int64(0)
	if strings.Contains(messages, "|") {
		file = InSegment
	}
	for _, letter := range messages {
		switch letter {
		case '|':
			q.InLog = q.End
			q.Copied = q.End
			file = 0
			continue
		case '>':
			if file == 0 {
				q.FileEnd = q.End
			}
			file += 100
			continue
		}
		piece := Piece{From: q.End, To: q.End + 1, Bytes: 10, File: file}
		q.End++
		switch letter {
		case '#':
			piece.Bytes = 500
		case 'u', 's':
			q.Unclaimed = letter == 'u'
			q.Held = q.End
			q.Firm = q.End
		case 'x':
			q.Unexpired = q.End
			q.Held = q.End
			q.Firm = q.End
		case '?':
			q.Undecided = true
			q.Firm = q.End
		case 'o':
			q.Firm = q.End
		}
		q.Pieces = append(q.Pieces, piece)
	}
	q.FileEnd = max(q.FileEnd, q.InLog)
	return q
}

// planOf takes a word for each queue. A word begins with the letter of its topic and a colon.
func planOf(text string) (p Plan) {
	for word := range strings.FieldsSeq(text) {
		topic, messages, _ := strings.Cut(word, ":")
		p = append(p, queueOf(topic, messages))
	}
	return p
}

// givenUp returns the number of messages that each queue loses, and the first letter of the cause.
func givenUp(p Plan) string {
	var words []string
	for _, q := range p {
		word := fmt.Sprint(q.Keep)
		if q.Keep > 0 {
			word += strings.NewReplacer("disk is full", "d", "fileReservedBytes", "b").Replace(string(q.Cause))
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestWhatIsGivenUp(t *testing.T) {
	t.Parallel()
	disk := func(s Shares) func(Plan) { return func(p Plan) { p.FitDisk(s, true) } }
	size := func(bytes int64) func(Plan) { return func(p Plan) { p.FitSize(bytes) } }
	room := func(bytes int64) func(Plan) { return func(p Plan) { p.MakeRoom(bytes) } }
	move := func(fit func(Plan)) func(Plan) {
		return func(p Plan) {
			fit(p)
			p.BeginMove()
		}
	}
	for situation, row := range map[string]struct {
		queues string
		decide func(Plan)
		want   string
	}{
		"all has room":                      {"a:ssooff b:uu|uu>", move(disk(AllStays)), "0 0"},
		"spare parts shrink":                {"a:ssssooff b:ss", disk(Shares{0, 20, Unlimited}), "2d 0"},
		"a small spare part stays":          {"a:ssss b:ss", disk(Shares{20, 0, Unlimited}), "4d 0"},
		"optional parts shrink":             {"a:ssooooff b:ooff", disk(Shares{0, 0, 20}), "4d 0"},
		"queues keep the same fraction":     {"a:oooooooo a:oooo", disk(Shares{0, 0, 30}), "6d 3d"},
		"unclaimed messages are in the log": {"a:uuuu|uuuu>", disk(Shares{70, 20, Unlimited}), "2d"},
		"a large topic is not copied":       {"a:uu|uu>uu b:uu|>uuuu", move(disk(Shares{50, Unlimited, Unlimited})), "4d 0"},
		"a large spare part is copied":      {"a:ss|ss>ss", move(disk(Shares{0, Unlimited, Unlimited})), "0"},
		"a small topic is copied":           {"a:uu|uu>uu", move(disk(Shares{60, 0, 0})), "0"},
		"only expired messages may go": {"a:oooo", func(p Plan) {
			p[0].Unexpired = 1
			p.FitDisk(Shares{}, false)
		}, "1d"},

		"stale messages stay while all has room":   {"a:xxss b:oo", disk(AllStays), "0 0"},
		"they go before any other topic's":         {"a:xxs b:oooo", disk(Shares{Unlimited, Unlimited, 30}), "2d 1d"},
		"the largest stale part goes first":        {"a:xxxxss b:xf", func(p Plan) { p.GiveUpStale(20) }, "2d 0"},
		"a shortage takes only stale messages":     {"a:xxss b:xf", func(p Plan) { p.GiveUpStale(1000) }, "2d 1d"},
		"stale messages go first for a size limit": {"a:xxxx b:ssss", size(60), "2b 0"},
		"an undecided queue stays":                 {"a:????f b:oo", disk(Shares{}), "0 2d"},
		"it takes no room from others":             {"a:????f b:ff", size(30), "0 0"},
		"it makes no room for a move":              {"a:??|??>", room(10), "0"},

		"a large message is no sample":        {"a:#ffffffff b:oooo", size(620), "0 0"},
		"spare messages go first":             {"a:ssss b:oooo c:ffff", size(100), "2b 0 0"},
		"optional messages go next":           {"a:ssss b:oooo c:ffff", size(60), "4b 2b 0"},
		"the largest firm backlog goes last":  {"a:ssff b:ffffffff", size(60), "2b 4b"},
		"a size limit spares the smallest":    {"a:o b:#ff", size(200), "0 1b"},
		"the smallest take room from others":  {"a:s b:" + strings.Repeat("f", 30), size(200), "0 11b"},
		"a large topic takes no room":         {"a:uuuuuu>uu b:ffff", move(size(40)), "6b 0"},
		"a move lacks a little room":          {"a:ssss|ss>s b:oo|oo>", room(20), "2d 0"},
		"it lacks more than the spare parts":  {"a:s|s>ss b:oo|oo>oo c:ff|ff>", room(30), "2d 1d 0"},
		"it lacks all that may go":            {"a:s|s>ss b:oo|oo>oo", room(60), "2d 4d"},
		"giving up would not make enough":     {"a:s|s>ss b:oo|oo>oo c:ff|ff>", room(61), "0 0 0"},
		"spare and optional are in one queue": {"a:ssoo|ff>", room(30), "3d"},
	} {
		p := planOf(row.queues)
		row.decide(p)
		if got := givenUp(p); got != row.want {
			t.Errorf("%s: got %s, want %s", situation, got, row.want)
		}
	}
}

func TestStaleAndUndecidedMessagesTakeNoShare(t *testing.T) {
	t.Parallel()
	got := planOf("a:xxsof a:s???ff").Backlogs()
	if want := (Backlog{Topic: "a", Spare: 10, Optional: 10, Firm: 30}); len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestWithinAPieceBytesAreSpreadEvenly(t *testing.T) {
	t.Parallel()
	q := &Queue{From: 10, Held: 10, Firm: 20, End: 20, Keep: 10, Pieces: []Piece{{From: 10, To: 20, Bytes: 100}}}
	Plan{q}.FitDisk(Shares{OptionalCap: 35}, true)
	if q.Keep != 17 || q.Bytes(q.Keep, q.End) != 30 {
		t.Errorf("%d bytes stay, from offset %d on", q.Bytes(q.Keep, q.End), q.Keep)
	}
}

func TestSizesOfAMove(t *testing.T) {
	t.Parallel()
	p := planOf("a:ff|fff>ff b:o|oo>of c:uu|uuuu>u d:ff|>f")
	p.FitDisk(Shares{0, Unlimited, 20}, true)
	p.BeginMove()
	p[0].Copied++
	var wanted []bool
	for _, q := range p {
		wanted = append(wanted, q.WantsFile())
	}
	if got := fmt.Sprint(p.ToCopy(), p.FirmInLog(), wanted); got != "30 70 [true true false false]" {
		t.Errorf("the bytes to copy, the firm bytes in the log, and the queues that want the file are %s", got)
	}
}

func TestGrowth(t *testing.T) {
	t.Parallel()
	const full = "ffffffffff>"
	for situation, row := range map[string]struct {
		queues      string
		files, want int64
	}{
		"a backlog before unwanted files":    {"a:" + full + full + full, 6, 150},
		"a backlog behind an unwanted file":  {"a:>" + full + full + full, 7, 50},
		"a backlog behind many of them":      {"a:>>" + full + full + full, 8, 0},
		"little to gain behind the backlog":  {"a:" + full + full + full + full, 5, 100},
		"nothing to gain behind the backlog": {"a:>" + full + full + full + "fffffffff>", 5, 0},
		"a backlog between other messages":   {"a:fffff>fffff>fffff>", 6, 0},
		"a backlog in segments":              {"a:ffffffffff|", 6, 0},
		"a large topic without groups":       {"a:uuuuuuuuuu>uuuuuuuuuu>", 6, 0},
		"a backlog that is given up":         {"a:oooooooooo>oooooooooo>", 6, 0},
	} {
		p := planOf(row.queues)
		p.FitDisk(Shares{}, true)
		if got := p.Growth(0, row.files*100+99, 100, func(int64) int64 { return 100 }); got != row.want {
			t.Errorf("%s: the disk would grow by %d bytes, want %d", situation, got, row.want)
		}
	}
}
