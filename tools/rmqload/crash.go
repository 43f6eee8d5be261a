// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"bufio"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

var (
	startCmd = flag.String("cmd", "", "crash: shell command that starts the broker in the foreground (exec it)")
	rounds   = flag.Int("rounds", 10, "crash: kill rounds")
	runMS    = flag.Int("run", 1500, "crash: milliseconds of load before each kill (0.5x to 1.5x)")
	sig      = flag.String("sig", "KILL", "crash: KILL or TERM")
	upWait   = flag.Int("up", 60, "crash: seconds to wait for the broker to answer")
	flushCut = flag.Bool("tear", false, "crash: after each kill, cut or scribble on the last bytes of the newest commit log file (needs -store)")
	storeDir = flag.String("store", "", "crash: store directory, for -tear")
)

type acked struct {
	id     string
	queue  int
	offset int64
}

// crash sends numbered messages while the broker is killed again and again, then reads
// every queue and checks that what was acknowledged is there, at the offset that was
// acknowledged, once, and in order.
func crash() {
	var mu sync.Mutex
	acks := []acked{}
	created := false
	var restart []time.Duration
	for r := 0; r < *rounds; r++ {
		t := time.Now()
		p := startBroker()
		restart = append(restart, time.Since(t))
		if !created {
			createTopic()
			created = true
		}
		stop := make(chan struct{})
		var wg sync.WaitGroup
		for c := 0; c < *conns; c++ {
			wg.Add(1)
			go func() {
				defer wg.Done()
				nc, err := net.Dial("tcp", *addr)
				if err != nil {
					return
				}
				defer nc.Close()
				rd := &reader{r: bufio.NewReader(nc)}
				q := c % *queues
				for i := 0; ; i++ {
					select {
					case <-stop:
						return
					default:
					}
					id := fmt.Sprintf("r%d-c%d-%d", r, c, i)
					body := []byte(id + strings.Repeat(".", max(0, *size-len(id))))
					f, _ := frame(310, [][2]string{{"a", "crash"}, {"b", *topic}, {"c", "TBW102"}, {"d", "4"}, {"e", strconv.Itoa(q)}, {"f", "0"},
						{"g", strconv.FormatInt(time.Now().UnixMilli(), 10)}, {"h", "0"}, {"i", "KEYS\x01" + id + "\x02"}, {"j", "0"}, {"k", "false"}, {"m", "false"}}, body)
					_ = nc.SetDeadline(time.Now().Add(20 * time.Second))
					if _, err := nc.Write(f); err != nil {
						return
					}
					rp, err := rd.next(true)
					if err != nil {
						return
					}
					if rp.Code != 0 {
						continue
					}
					off, _ := strconv.ParseInt(rp.Ext["queueOffset"], 10, 64)
					qq, _ := strconv.Atoi(rp.Ext["queueId"])
					mu.Lock()
					acks = append(acks, acked{id, qq, off})
					mu.Unlock()
				}
			}()
		}
		time.Sleep(time.Duration(*runMS/2+rand.Intn(*runMS)) * time.Millisecond)
		if *sig == "TERM" {
			_ = p.Process.Signal(syscall.SIGTERM)
		} else {
			_ = p.Process.Kill()
		}
		_ = p.Wait() // A signal has ended it.
		close(stop)
		wg.Wait()
		if *flushCut {
			tear()
		}
	}
	t := time.Now()
	p := startBroker()
	restart = append(restart, time.Since(t))
	defer func() {
		_ = p.Process.Kill()
		_ = p.Wait()
	}()
	verify(acks)
	fmt.Print("restart_ms")
	for _, d := range restart {
		fmt.Print(" ", d.Milliseconds())
	}
	fmt.Println()
}

func startBroker() *exec.Cmd {
	p := exec.Command("sh", "-c", *startCmd)
	p.Stdout, p.Stderr = nil, nil
	if err := p.Start(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	for i := 0; i < *upWait*500; i++ {
		if nc, err := net.Dial("tcp", *addr); err == nil {
			f, _ := frame(30, [][2]string{{"topic", *topic}, {"queueId", "0"}}, nil) // max offset: any answer will do
			_ = nc.SetDeadline(time.Now().Add(2 * time.Second))
			_, _ = nc.Write(f) // After an error, reading the answer fails, too.
			_, err := (&reader{r: bufio.NewReader(nc)}).next(true)
			nc.Close()
			if err == nil {
				return p
			}
		}
		time.Sleep(2 * time.Millisecond)
	}
	fmt.Fprintln(os.Stderr, "broker did not answer")
	_ = p.Process.Kill()
	os.Exit(1)
	return nil
}

// startup starts the broker, says how long its first answer took and, after -secs idle seconds, how much memory it holds.
func startup() {
	t := time.Now()
	p := startBroker()
	fmt.Printf("first_answer_ms=%d\n", time.Since(t).Milliseconds())
	time.Sleep(time.Duration(*secs * float64(time.Second)))
	*pid = strconv.Itoa(p.Process.Pid)
	usage(0, t, 0)
	_ = p.Process.Signal(syscall.SIGTERM)
	t = time.Now()
	_ = p.Wait() // A signal has ended it.
	fmt.Printf("stop_ms=%d exit=%d\n", time.Since(t).Milliseconds(), p.ProcessState.ExitCode())
}

func verify(acks []acked) {
	at := map[[2]int64]string{}
	seen := map[string]int{}
	disorder, gaps, total := 0, 0, 0
	for q := 0; q < *queues; q++ {
		nc := dial(*addr)
		rd := &reader{r: bufio.NewReaderSize(nc, 256<<10)}
		off := int64(0)
		lastOf := map[string]int{}
		expect := int64(0)
		for {
			f, _ := frame(11, [][2]string{{"consumerGroup", "crash-check"}, {"topic", *topic}, {"queueId", strconv.Itoa(q)},
				{"queueOffset", strconv.FormatInt(off, 10)}, {"maxMsgNums", "32"}, {"sysFlag", "4"}, {"commitOffset", "0"},
				{"suspendTimeoutMillis", "0"}, {"subscription", "*"}, {"subVersion", "0"}, {"expressionType", "TAG"}}, nil)
			_ = nc.SetDeadline(time.Now().Add(30 * time.Second))
			_, _ = nc.Write(f) // After an error, reading the answer fails, too.
			rp, err := rd.next(true)
			if err != nil || rp.Code != 0 {
				break
			}
			b := rp.Body
			for len(b) >= 4 {
				n := int(binary.BigEndian.Uint32(b))
				m := b[:n]
				b = b[n:]
				qo := int64(binary.BigEndian.Uint64(m[20:]))
				bl := int(binary.BigEndian.Uint32(m[84:]))
				id := strings.TrimRight(string(m[88:88+bl]), ".")
				at[[2]int64{int64(q), qo}] = id
				seen[id]++
				total++
				if qo != expect {
					gaps++
				}
				expect = qo + 1
				i := strings.LastIndex(id, "-")
				k, _ := strconv.Atoi(id[i+1:])
				if l, ok := lastOf[id[:i]]; ok && k <= l {
					disorder++
				}
				lastOf[id[:i]] = k
			}
			off, _ = strconv.ParseInt(rp.Ext["nextBeginOffset"], 10, 64)
		}
		nc.Close()
	}
	lost, moved, dup := 0, 0, 0
	for _, a := range acks {
		if seen[a.id] == 0 {
			lost++
		} else if at[[2]int64{int64(a.queue), a.offset}] != a.id {
			moved++
		}
	}
	for _, n := range seen {
		if n > 1 {
			dup++
		}
	}
	fmt.Printf("crash rounds=%d acked=%d read=%d lost=%d moved=%d duplicated=%d disorder=%d gaps=%d\n", *rounds, len(acks), total, lost, moved, dup, disorder, gaps)
}

func tear() {
	dir := *storeDir + "/commitlog"
	es, err := os.ReadDir(dir)
	if err != nil || len(es) == 0 {
		return
	}
	path := dir + "/" + es[len(es)-1].Name()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return
	}
	defer f.Close()
	// The end of the written part: the last non-zero byte.
	st, _ := f.Stat()
	buf := make([]byte, 1<<20)
	end := int64(-1)
	for p := st.Size(); p > 0 && end < 0; {
		n := min(p, int64(len(buf)))
		p -= n
		if _, err := f.ReadAt(buf[:n], p); err != nil {
			fatal("tear the log:", err)
		}
		for i := n - 1; i >= 0; i-- {
			if buf[i] != 0 {
				end = p + i + 1
				break
			}
		}
	}
	if end < 0 {
		return
	}
	// Add half a record that was never acknowledged: a length and a magic, then noise.
	junk := make([]byte, 100)
	for i := range junk {
		junk[i] = byte(rand.Intn(256))
	}
	binary.BigEndian.PutUint32(junk, 400)
	binary.BigEndian.PutUint32(junk[4:], 0xdaa320a7)
	if _, err := f.WriteAt(junk, end); err != nil {
		fatal("tear the log:", err)
	}
}
