// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

// A growth of an ordered topic together with other features. In all tests, queue 3 is the child of queue 1.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const doubleOrders = "topic expand orders -q 4"

// startOrdered returns a server with the ordered topic orders, which has two queues.
func startOrdered(t *testing.T, topicFlags string) *soloServer {
	s := startSolo(t)
	s.do("topic create orders -q 2 --order " + topicFlags)
	return s
}

func (s *soloServer) settle() {
	s.t.Helper()
	time.Sleep(protocol.DefaultSettle + 5*time.Second)
	s.says("topic describe orders", exitOK, "has grown from 2 to 4 queues")
}

// stored returns the bodies in a queue of orders.
func (s *soloServer) stored(queue int) []string {
	s.t.Helper()
	return strings.Fields(s.do(fmt.Sprint("consume orders -o body --queue ", queue)))
}

func (s *soloServer) wantStored(inParent, inChild string) {
	s.t.Helper()
	if parent, child := strings.Join(s.stored(1), " "), strings.Join(s.stored(3), " "); parent != inParent || child != inChild {
		s.t.Fatalf("the parent has %q and its child %q, want %q and %q", parent, child, inParent, inChild)
	}
}

// childProducer returns a producer that sends everything to queue 3.
func (s *soloServer) childProducer() *client.Producer {
	p, err := client.NewProducer(s.options(), client.ProducerGroup("shop"),
		client.SelectQueue(func(_ *client.Message, queues []client.Queue) client.Queue { return queues[3] }),
		client.CheckTransaction(func(context.Context, *client.Received) (bool, error) { return false, client.ErrUndecided }))
	s.must(err)
	s.t.Cleanup(func() { _ = p.Close() })
	return p
}

func TestGrowthPlacesTransactionsAndTimersWhenTheyEnterTheQueue(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startOrdered(t, "")
		s.do(doubleOrders)
		p := s.childProducer()
		commit := func(body string, takes time.Duration) {
			_, err := p.SendInTransaction(t.Context(), &client.Message{Topic: "orders", Body: []byte(body)}, func(context.Context) error {
				time.Sleep(takes)
				return nil
			})
			s.must(err)
		}
		commit("quick", 0)
		s.do("produce orders level --queue 3 --delay-level 2")
		s.do("produce orders soon --queue 3 --delay 10s")
		s.do("produce orders late --queue 3 --delay 80s")
		commit("slow", 70*time.Second)
		time.Sleep(15 * time.Second)
		s.wantStored("quick level soon", "slow late")
	})
}

func TestConsumePrintsParentsFirst(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startOrdered(t, "")
		want := strings.Repeat("created\n", 300) + strings.Repeat("paid\n", 100) + "shipped\n"
		const all = "consume orders -o body --from beginning --max 401 "
		running := make(chan string, 1)
		go func() {
			out, _ := s.try("", strings.Fields(all+"--group running -n "+s.host())...)
			running <- out
		}()
		time.Sleep(time.Second)
		s.do("produce orders --queue 1 " + strings.Repeat("created ", 300))
		s.do(doubleOrders)
		s.settle()
		s.do("produce orders --queue 3 " + strings.Repeat("paid ", 100))
		s.do("topic expand orders -q 8")
		time.Sleep(protocol.DefaultSettle + 5*time.Second)
		s.do("produce orders shipped --queue 7")
		for _, flags := range []string{"", "--follow", "--group later"} {
			if got := s.do(all + flags); got != want {
				t.Errorf("with %q, the order is %v", flags, slices.Compact(strings.Fields(got)))
			}
		}
		if got := <-running; got != want {
			t.Errorf("a member that has run through the growths prints %q", got)
		}
		s.says("consume orders -o body --from beginning --max 1 --group first", exitOK, "created")
		if got := s.do("consume orders -o body --max 400 --group first"); "created\n"+got != want {
			t.Errorf("the group continues with %q", got)
		}
	})
}

func TestGrowthLetsEachMemberWaitByItself(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startOrdered(t, "")
		s.do("group create caches --attribute deliver.to=all")
		fast := s.popper("caches", client.FIFO(), client.Instance("fast"), client.ClientIP("10.7.2.1")).gets("")
		slow := s.popper("caches", client.FIFO(), client.Instance("slow"), client.ClientIP("10.7.2.2")).gets("")
		s.do("produce orders created --queue 1")
		s.do(doubleOrders)
		s.settle()
		s.do("produce orders paid --queue 3")
		slow.gets("created")
		fast.gets("created").acks().gets("paid").acks()
		slow.gets("").acks().gets("paid")
	})
}

func TestGrowthLetsALaneAndItsBaseWaitForTheirOwnMessages(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"base", "lane"} {
		virtual.Run(t, "first the "+first, func(t *testing.T) {
			s := startOrdered(t, "")
			s.do("group create base --orderly")
			sides := map[string]*popper{"base": s.popper("base", client.FIFO()).gets("")}
			s.do("group create lane --lane-of base --lane-filter KEYS='lane' --lane-fallback never")
			sides["lane"] = s.popper("lane", client.FIFO()).gets("")
			send := func(event string, queue int) {
				for _, key := range []string{"base", "lane"} {
					s.do(fmt.Sprintf("produce orders %s-%s --keys %[1]s --queue %[3]d", key, event, queue))
				}
			}
			send("created", 1)
			s.do(doubleOrders)
			s.settle()
			send("paid", 3)
			second := map[string]string{"base": "lane", "lane": "base"}[first]
			sides[second].gets(second + "-created")
			sides[first].gets(first + "-created").acks().gets(first + "-paid").acks()
			sides[second].gets("").acks().gets(second + "-paid")
		})
	}
}

// sendToEach sends the message "EVENT-KEY" to each of some queues. The key is the queue's id modulo 4.
func (s *soloServer) sendToEach(event string, from, to int) {
	s.t.Helper()
	for queue := from; queue < to; queue++ {
		s.do(fmt.Sprintf("produce orders %s-%d --queue %d", event, queue%4, queue))
	}
}

// drain receives and acknowledges for some seconds, and returns the bodies.
func (p *popper) drain() (bodies []string) {
	ctx, cancel := context.WithTimeout(p.s.t.Context(), 10*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		batch, err := p.c.Receive(ctx, 32, time.Hour)
		if deadline, _ := ctx.Deadline(); time.Now().Before(deadline) {
			p.s.must(err)
		}
		for _, m := range batch {
			bodies = append(bodies, string(m.Body))
		}
		p.held = batch
		p.acks()
		time.Sleep(100 * time.Millisecond)
	}
	return bodies
}

func TestLaneTakesANewQueueWithItsOldestAncestor(t *testing.T) {
	t.Parallel()
	for _, created := range []string{"before the growth", "while the topic settles"} {
		virtual.Run(t, created, func(t *testing.T) {
			s := startSolo(t)
			s.do("topic create orders -q 4 --order")
			s.do("group create tracking --orderly") // With this name, the hash gives queues to both sides.
			base := s.popper("tracking", client.FIFO()).gets("")
			steps := []string{"group create lane --lane-of tracking --lane-percent 50 --lane-fallback never", "topic expand orders -q 8"}
			if created != "before the growth" {
				slices.Reverse(steps)
			}
			s.do(steps[0])
			s.do(steps[1])
			lane := s.popper("lane", client.FIFO()).gets("")
			s.sendToEach("created", 0, 4)
			time.Sleep(protocol.DefaultSettle + 5*time.Second)
			s.sendToEach("paid", 4, 8)
			s.do("topic expand orders -q 16")
			time.Sleep(protocol.DefaultSettle + 5*time.Second)
			s.sendToEach("shipped", 12, 16)
			total := 0
			for _, side := range []*popper{lane, base} {
				byKey := map[string][]string{}
				for _, body := range side.drain() {
					event, key, _ := strings.Cut(body, "-")
					byKey[key] = append(byKey[key], event)
				}
				for key, events := range byKey {
					if got := strings.Join(events, " "); got != "created paid shipped" {
						t.Errorf("a side gets %q of key %s", got, key)
					}
				}
				if len(byKey) == 0 {
					t.Error("a side gets no key")
				}
				total += len(byKey)
			}
			if total != 4 {
				t.Errorf("the sides get %d keys, want 4", total)
			}
		})
	}
}

func TestImportKeepsTheOrderOfAGrownTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startOrdered(t, "")
		s.do("produce orders created --queue 1")
		s.do(doubleOrders)
		s.settle()
		s.do("produce orders paid --queue 3")
		s.do("produce orders other --queue 2")
		s.do("topic expand orders -q 8")
		time.Sleep(protocol.DefaultSettle + 5*time.Second)
		s.do("produce orders shipped --queue 7")
		lines := s.do("topic export orders")
		s.do("topic create copy -q 8 --order")
		if out, code := s.try(lines, "topic", "import", "copy", "-n", s.host()); code != exitOK {
			t.Fatal(out)
		}
		for queue, want := range []string{"other\n", "created\npaid\nshipped\n"} {
			if got := s.do(fmt.Sprint("consume copy -o body --queue ", queue)); got != want {
				t.Errorf("queue %d of the copy has %q, want %q", queue, got, want)
			}
		}
	})
}

func TestGrowthKeepsTheDeduplicationWindow(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startOrdered(t, "--dedup-window 10m --dedup-by key")
		s.do("produce orders created --keys created --queue 1")
		s.do(doubleOrders)
		p := s.childProducer()
		send := func(key string, duplicate bool, queue int, offset int64) {
			t.Helper()
			r, err := p.Send(t.Context(), &client.Message{Topic: "orders", Body: []byte(key), Keys: []string{key}})
			if err != nil || r.Duplicate != duplicate || r.Queue.ID != queue || r.Offset != offset {
				t.Errorf("%s: %+v and %v, want offset %d of queue %d, as a duplicate: %t", key, r, err, offset, queue, duplicate)
			}
		}
		send("created", true, 1, 0)
		send("paid", false, 1, 1)
		send("paid", true, 1, 1)
		s.settle()
		send("paid", true, 1, 1)
		send("shipped", false, 3, 0)
		s.wantStored("created paid", "shipped")
	})
}

// wantGrowthToGoOn checks a server that has taken over a settling topic with the message "created" in queue 1.
func (s *soloServer) wantGrowthToGoOn() {
	s.t.Helper()
	s.do("produce orders paid --queue 3")
	s.settle()
	s.do("produce orders shipped --queue 3")
	s.wantStored("created paid", "shipped")
	s.popper("tracking", client.FIFO()).gets("created paid").acks().gets("shipped")
}

func TestBackupOfATopicThatSettles(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startOrdered(t, "")
		s.do(doubleOrders)
		s.do("produce orders created --queue 3")
		time.Sleep(protocol.DefaultSettle - 3*time.Second)
		s.restored(nil).wantGrowthToGoOn()
	})
}

func TestBackupOfATopicWhoseNewQueuesHaveMessages(t *testing.T) {
	t.Parallel()
	for _, phase := range []protocol.GrowthPhase{protocol.GrowthOpening, protocol.GrowthDone} {
		virtual.Run(t, string(phase), func(t *testing.T) {
			s := startOrdered(t, "")
			s.do(doubleOrders)
			s.do("produce orders created --queue 3")
			s.settle()
			s.do("produce orders paid --queue 3")
			s = s.restored(func(data string) {
				if phase == protocol.GrowthOpening { // That phase takes no virtual time, so no backup can fall into it.
					s.replaceInTopics(data, `"2:0+1"`, `"2:opening"`)
				}
			})
			s.says("topic describe orders", exitOK, "has grown from 2 to 4 queues")
			s.do("produce orders shipped --queue 3")
			s.wantStored("created", "paid shipped")
			s.popper("tracking", client.FIFO()).gets("created").acks().gets("paid shipped")
		})
	}
}

// replaceInTopics replaces a text in the file topics.json below a directory.
func (s *soloServer) replaceInTopics(data, old, text string) {
	s.t.Helper()
	found := false
	s.must(filepath.WalkDir(data, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.Name() != "topics.json" {
			return err
		}
		content, err := os.ReadFile(path)
		found = found || strings.Contains(string(content), old)
		return errors.Join(err, os.WriteFile(path, []byte(strings.ReplaceAll(string(content), old, text)), 0o600))
	}))
	if !found {
		s.t.Fatalf("no topics.json has %s", old)
	}
}

func TestMirrorIsPromotedWhileATopicSettles(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{"planned": "--settle 0", "forced": "--force --yes"} {
		virtual.Run(t, name, func(t *testing.T) {
			source := startOrdered(t, "")
			mirror := source.next(t.TempDir(), "--mirror", source.host())
			time.Sleep(30 * time.Second)
			source.do(doubleOrders)
			source.do("produce orders created --queue 3")
			time.Sleep(20 * time.Second)
			if name == "forced" {
				source.stop()
			}
			mirror.do("mirror promote " + flags)
			time.Sleep(45 * time.Second) // The source would have opened the new queues by now.
			mirror.wantGrowthToGoOn()
		})
	}
}

func TestResentAndImportedMessagesFollowTheirKeysWhileATopicSettles(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const keys = 8
		s := startOrdered(t, "")
		var lines string
		for i := range keys {
			s.do(fmt.Sprintf("produce orders k%d --sharding-key k%[1]d", i))
			lines += fmt.Sprintf(`{"body":"k%d","shardingKey":"k%[1]d"}`+"\n", i)
		}
		before := [][]string{s.stored(0), s.stored(1), nil, nil}
		s.pullUntil(keys, "billing", client.DeadLetter(errors.New("unknown article")))
		s.do(doubleOrders)
		s.do("dlq resend billing --all --to-topic")
		if out, code := s.try(lines, "topic", "import", "orders", "-n", s.host()); code != exitOK {
			t.Fatal(out)
		}
		for queue, bodies := range before {
			got := slices.Sorted(slices.Values(s.stored(queue)))
			if want := slices.Sorted(slices.Values(slices.Repeat(bodies, 3))); !slices.Equal(got, want) {
				t.Errorf("queue %d has %v, want %v", queue, got, want)
			}
		}
	})
}

// The first step of a growth makes the new queues readable.
func TestUnfinishedGrowthSaysHowToFinishIt(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startOrdered(t, "")
		s.do("topic update orders --read-queues 4")
		const hint = "To finish a growth:    goddard "
		_, rest, _ := strings.Cut(s.says("topic describe orders", exitOK, hint), hint)
		finish, _, _ := strings.Cut(rest, "\n")
		s.do(finish)
		s.settle()
	})
}
