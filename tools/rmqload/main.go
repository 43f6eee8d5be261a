// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// rmqload loads any broker that speaks the RocketMQ remoting protocol with raw,
// pre-encoded frames, so that the client's own cost is small and the same work
// can be put on two brokers and compared as a ratio.
//
//	rmqload route  -ns HOST:PORT -topic T                 create nothing, print the route
//	rmqload topic  -addr BROKER -topic T -queues N        create a topic on a broker
//	rmqload send   -addr BROKER -topic T -queues N -conns C -depth D -size B -secs S [-binary] [-batch K] [-spread] [-rate R] [-pid P]
//	rmqload pull   -addr BROKER -topic T -queues N -conns C -secs S [-pid P]
//	rmqload crash  -cmd "exec ..." -addr BROKER -rounds N [-sig TERM] [-tear -store DIR]  kill, restart, verify what was acknowledged
//	rmqload startup -cmd "exec ..." -addr BROKER -secs S  time to the first answer, idle memory, time to stop
//	rmqload idle   -addr BROKER -conns C -secs S          hold C idle connections
//	rmqload flow   -ns HOST:PORT -topic T -queues N -conns C -depth D -size B -secs S [-n N] [-key USER:SECRET] [-pid P,P]
//	                                                      send to all masters and consume at the same time
//	rmqload fill   -addr BROKER -topic T -n N [-lite] [-from I] -to J [-pid P]   messages I to J-1 into each of N queues
//	rmqload drain  -addr BROKER -topic T -n N [-lite] [-from I] -to J [-pid P]   consume them; fails if one is missing
package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

var (
	addr    = flag.String("addr", "127.0.0.1:10911", "broker address")
	ns      = flag.String("ns", "127.0.0.1:9876", "name server")
	topic   = flag.String("topic", "BenchTopic", "topic")
	queues  = flag.Int("queues", 8, "queues in the topic")
	conns   = flag.Int("conns", 4, "connections")
	depth   = flag.Int("depth", 32, "requests in flight per connection")
	size    = flag.Int("size", 1024, "body bytes")
	secs    = flag.Float64("secs", 10, "seconds")
	bin     = flag.Bool("binary", false, "ROCKETMQ binary header instead of JSON")
	batch   = flag.Int("batch", 1, "messages per request (batch send when > 1)")
	pid     = flag.String("pid", "", "broker pid, for its CPU and memory; flow: several, comma separated")
	props   = flag.Int("props", 1, "user properties per message")
	maxMsgs = flag.Int("max", 32, "messages per pull")
	spread  = flag.Bool("spread", false, "each message to another queue (default: each connection keeps to one)")
	rate    = flag.Float64("rate", 0, "open-loop send rate, messages/s over all connections (0: closed loop)")
)

const opaqueBase = 100_000_000 // nine digits: patched in place in JSON

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: rmqload send|pull|flow|fill|drain|topic|route|crash|startup|idle [flags]")
		os.Exit(2)
	}
	mode := os.Args[1]
	_ = flag.CommandLine.Parse(os.Args[2:]) // It exits after an error.
	switch mode {
	case "send":
		send()
	case "pull":
		pull()
	case "topic":
		createTopic()
	case "route":
		route()
	case "crash":
		crash()
	case "idle":
		idle()
	case "startup":
		startup()
	case "flow":
		flow()
	case "fill":
		fill()
	case "drain":
		drain()
	default:
		fmt.Fprintln(os.Stderr, "unknown mode", mode)
		os.Exit(2)
	}
}

// frame builds one remoting frame; opaque is opaqueBase, and its position comes back.
func frame(code int, ext [][2]string, body []byte) ([]byte, int) {
	var header []byte
	var pos int
	short := *bin && code < 1<<15 // a binary header has no room for the codes of POP
	if short {
		h := make([]byte, 0, 512)
		h = binary.BigEndian.AppendUint16(h, uint16(code))
		h = append(h, 0) // JAVA
		h = binary.BigEndian.AppendUint16(h, 400)
		pos = len(h)
		h = binary.BigEndian.AppendUint32(h, opaqueBase)
		h = binary.BigEndian.AppendUint32(h, 0)
		h = binary.BigEndian.AppendUint32(h, 0) // remark
		e := []byte{}
		for _, kv := range ext {
			e = binary.BigEndian.AppendUint16(e, uint16(len(kv[0])))
			e = append(e, kv[0]...)
			e = binary.BigEndian.AppendUint32(e, uint32(len(kv[1])))
			e = append(e, kv[1]...)
		}
		h = binary.BigEndian.AppendUint32(h, uint32(len(e)))
		header = append(h, e...)
	} else {
		m := map[string]string{}
		for _, kv := range ext {
			m[kv[0]] = kv[1]
		}
		ej, _ := json.Marshal(m)
		s := fmt.Sprintf(`{"code":%d,"extFields":%s,"flag":0,"language":"JAVA","opaque":`, code, ej)
		pos = len(s)
		header = []byte(s + strconv.Itoa(opaqueBase) + `,"serializeTypeCurrentRPC":"JSON","version":400}`)
	}
	out := make([]byte, 0, 8+len(header)+len(body))
	out = binary.BigEndian.AppendUint32(out, uint32(4+len(header)+len(body)))
	w := uint32(len(header))
	if short {
		w |= 1 << 24
	}
	out = binary.BigEndian.AppendUint32(out, w)
	pos += len(out)
	out = append(out, header...)
	return append(out, body...), pos
}

func patch(f []byte, pos int, opaque int) {
	if f[4] == 1 { // a binary header
		binary.BigEndian.PutUint32(f[pos:], uint32(opaque))
		return
	}
	for i := 8; i >= 0; i-- {
		f[pos+i] = byte('0' + opaque%10)
		opaque /= 10
	}
}

type reply struct {
	Code   int               `json:"code"`
	Opaque int               `json:"opaque"`
	Remark string            `json:"remark"`
	Ext    map[string]string `json:"extFields"`
	Body   []byte            `json:"-"`
}

type reader struct {
	r   *bufio.Reader
	buf []byte
}

// next reads one frame. With full unset only code and opaque are taken.
func (rd *reader) next(full bool) (reply, error) {
	var hd [8]byte
	if _, err := io.ReadFull(rd.r, hd[:]); err != nil {
		return reply{}, err
	}
	total := int(binary.BigEndian.Uint32(hd[:4]))
	hw := binary.BigEndian.Uint32(hd[4:])
	hl := int(hw & 0xffffff)
	n := total - 4
	if n < hl || n > 64<<20 {
		return reply{}, fmt.Errorf("bad frame: total %d header %d", total, hl)
	}
	if cap(rd.buf) < n {
		rd.buf = make([]byte, n)
	}
	b := rd.buf[:n]
	if _, err := io.ReadFull(rd.r, b); err != nil {
		return reply{}, err
	}
	h := b[:hl]
	rp := reply{Body: b[hl:]}
	if hw>>24 == 1 {
		rp.Code = int(int16(binary.BigEndian.Uint16(h)))
		rp.Opaque = int(int32(binary.BigEndian.Uint32(h[5:])))
		if full {
			p := 13
			rl := int(binary.BigEndian.Uint32(h[p:]))
			p += 4
			rp.Remark = string(h[p : p+rl])
			p += rl
			el := int(binary.BigEndian.Uint32(h[p:]))
			p += 4
			end := p + el
			rp.Ext = map[string]string{}
			for p < end {
				kl := int(binary.BigEndian.Uint16(h[p:]))
				k := string(h[p+2 : p+2+kl])
				p += 2 + kl
				vl := int(binary.BigEndian.Uint32(h[p:]))
				rp.Ext[k] = string(h[p+4 : p+4+vl])
				p += 4 + vl
			}
		}
		return rp, nil
	}
	if full {
		body := rp.Body
		if err := json.Unmarshal(h, &rp); err != nil {
			return rp, err
		}
		rp.Body = body
		return rp, nil
	}
	rp.Code = jsonInt(h, `"code":`)
	rp.Opaque = jsonInt(h, `"opaque":`)
	return rp, nil
}

func jsonInt(h []byte, key string) int {
	i := strings.Index(string(h), key)
	if i < 0 {
		return -1
	}
	i += len(key)
	n := 0
	for i < len(h) && (h[i] == ' ') {
		i++
	}
	for ; i < len(h) && h[i] >= '0' && h[i] <= '9'; i++ {
		n = n*10 + int(h[i]-'0')
	}
	return n
}

func dial(a string) net.Conn {
	c, err := net.Dial("tcp", a)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return c
}

func call(a string, code int, ext [][2]string, body []byte) reply {
	c := dial(a)
	defer c.Close()
	f, _ := frame(code, ext, body)
	_, _ = c.Write(f) // After an error, reading the answer fails, too.
	_ = c.SetReadDeadline(time.Now().Add(10 * time.Second))
	rd := &reader{r: bufio.NewReader(c)}
	rp, err := rd.next(true)
	if err != nil {
		fmt.Fprintln(os.Stderr, "call:", err)
		os.Exit(1)
	}
	return rp
}

func createTopic() {
	rp := call(*addr, 17, [][2]string{{"topic", *topic}, {"defaultTopic", "TBW102"}, {"readQueueNums", strconv.Itoa(*queues)},
		{"writeQueueNums", strconv.Itoa(*queues)}, {"perm", "6"}, {"topicFilterType", "SINGLE_TAG"}, {"topicSysFlag", "0"}, {"order", "false"}}, nil)
	fmt.Println("topic", *topic, "code", rp.Code, rp.Remark)
	if rp.Code != 0 {
		os.Exit(1)
	}
}

func route() {
	rp := call(*ns, 105, [][2]string{{"topic", *topic}}, nil)
	fmt.Println("code", rp.Code, rp.Remark, string(rp.Body))
}

func idle() {
	cs := make([]net.Conn, *conns)
	for i := range cs {
		cs[i] = dial(*addr)
	}
	time.Sleep(time.Duration(*secs * float64(time.Second)))
	usage(0, time.Now(), cpu())
}

func messageProps() string {
	var sb strings.Builder
	sb.WriteString("KEYS\x01key-123456\x02UNIQ_KEY\x017F0000010001AAAABBBBCCCCDDDD0000\x02WAIT\x01true\x02TAGS\x01TagA\x02")
	for i := 0; i < *props; i++ {
		fmt.Fprintf(&sb, "prop%d\x01value-%d\x02", i, i)
	}
	return sb.String()
}

func sendFrame(q int) ([]byte, int) {
	body := make([]byte, *size)
	for i := range body {
		body[i] = byte('a' + (i*7+q)%26)
	}
	p := messageProps()
	code, m := 310, "false"
	if *batch > 1 {
		code, m = 320, "true"
		var bb []byte
		for k := 0; k < *batch; k++ {
			one := make([]byte, 0, len(body)+len(p)+32)
			one = binary.BigEndian.AppendUint32(one, uint32(4+4+4+4+4+len(body)+2+len(p)))
			one = append(one, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0) // magic, crc, flag
			one = binary.BigEndian.AppendUint32(one, uint32(len(body)))
			one = append(one, body...)
			one = binary.BigEndian.AppendUint16(one, uint16(len(p)))
			one = append(one, p...)
			bb = append(bb, one...)
		}
		body = bb
	}
	return frame(code, [][2]string{{"a", "bench"}, {"b", *topic}, {"c", "TBW102"}, {"d", "4"}, {"e", queueMark(q)}, {"f", "0"},
		{"g", strconv.FormatInt(time.Now().UnixMilli(), 10)}, {"h", "0"}, {"i", p}, {"j", "0"}, {"k", "false"}, {"l", "0"}, {"m", m}}, body)
}

// hex8 writes v as eight hexadecimal digits.
func hex8(b []byte, v uint32) {
	for i := 7; i >= 0; i-- {
		b[i] = "0123456789ABCDEF"[v&15]
		v >>= 4
	}
}

// queueMark is the queue id as seven digits, so that it can be found and patched in a frame.
func queueMark(q int) string { return fmt.Sprintf("%07d", q) }

// cpu returns the seconds of CPU time that the servers have used, from Linux's clocks of these processes.
func cpu() (seconds float64) {
	for _, text := range strings.Fields(strings.ReplaceAll(*pid, ",", " ")) {
		id, err := strconv.Atoi(text)
		if err != nil {
			fatal("-pid:", err)
		}
		var t syscall.Timespec
		clock := ^id<<3 | 2 // as clock_getcpuclockid computes it
		if _, _, errno := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(clock), uintptr(unsafe.Pointer(&t)), 0); errno != 0 {
			fatal("CPU time of process", id, ":", errno)
		}
		seconds += float64(t.Nano()) / 1e9
	}
	return seconds
}

func usage(n int64, t0 time.Time, c0 float64) {
	el := time.Since(t0).Seconds()
	if *pid == "" {
		return
	}
	used := cpu() - c0
	b, _ := os.ReadFile("/proc/" + *pid + "/status")
	mem := map[string]string{}
	for _, l := range strings.Split(string(b), "\n") {
		if k, v, ok := strings.Cut(l, ":"); ok {
			mem[k] = strings.TrimSpace(v)
		}
	}
	if n > 0 {
		fmt.Printf("server_cpu_us_per_msg=%.2f ", used/float64(n)*1e6)
	}
	fmt.Printf("server_cores=%.2f rss=%s rss_anon=%s peak=%s threads=%s\n", used/el, mem["VmRSS"], mem["RssAnon"], mem["VmHWM"], mem["Threads"])
}

func send() {
	var ok, bad atomic.Int64
	codes := sync.Map{}
	stop := make(chan struct{})
	var wg sync.WaitGroup
	lats := make([][]uint32, *conns)
	t0, c0 := time.Now(), cpu()
	for c := 0; c < *conns; c++ {
		nc := dial(*addr)
		f, pos := sendFrame(c % *queues)
		queueAt := bytes.Index(f, []byte(queueMark(c%*queues)))
		uniqueAt := bytes.Index(f, []byte("DDDD0000")) // eight digits of the unique key, another one each time: the key index sees real work
		starts := make([]atomic.Int64, 1<<16)
		sem := make(chan struct{}, *depth)
		wg.Add(1)
		var sent, got atomic.Int64
		go func() { // writer
			bw := bufio.NewWriterSize(nc, 64<<10)
			seq := 0
			var next time.Time
			gap := time.Duration(0)
			if *rate > 0 {
				gap = time.Duration(float64(*conns) * float64(time.Second) / *rate)
				next = time.Now()
			}
			for {
				select {
				case <-stop:
					_ = bw.Flush()
					return
				default:
				}
				now := time.Now()
				if gap > 0 {
					if d := next.Sub(now); d > 0 {
						_ = bw.Flush()
						time.Sleep(d)
					}
					now = next // open loop: the time it should have gone
					next = next.Add(gap)
				}
				select {
				case sem <- struct{}{}:
				default:
					_ = bw.Flush()
					sem <- struct{}{}
					if gap == 0 {
						now = time.Now()
					}
				}
				patch(f, pos, opaqueBase+seq)
				hex8(f[uniqueAt:], uint32(seq**conns+c))
				if *spread {
					copy(f[queueAt:], queueMark((c+seq**conns*7919)%*queues))
				}
				starts[seq&0xffff].Store(now.UnixNano())
				_, _ = bw.Write(f) // After an error, reading the answer fails, too.
				if *depth == 1 {
					_ = bw.Flush()
				}
				sent.Add(1)
				seq++
				if seq == 800_000_000 {
					seq = 0
				}
			}
		}()
		go func() { // reader
			defer wg.Done()
			rd := &reader{r: bufio.NewReaderSize(nc, 64<<10)}
			lat := make([]uint32, 0, 1<<20)
			for {
				rp, err := rd.next(false)
				if err != nil {
					break
				}
				lat = append(lat, uint32((time.Now().UnixNano()-starts[(rp.Opaque-opaqueBase)&0xffff].Load())/1000))
				if rp.Code == 0 {
					ok.Add(1)
				} else {
					bad.Add(1)
					v, _ := codes.LoadOrStore(rp.Code, new(atomic.Int64))
					v.(*atomic.Int64).Add(1)
				}
				got.Add(1)
				<-sem
			}
			lats[c] = lat
		}()
		go func() { // drain, then close
			<-stop
			for i := 0; i < 200 && got.Load() < sent.Load(); i++ {
				time.Sleep(10 * time.Millisecond)
			}
			nc.Close()
		}()
	}
	time.Sleep(time.Duration(*secs * float64(time.Second)))
	n := ok.Load()
	el := time.Since(t0).Seconds()
	used := cpu() - c0
	close(stop)
	wg.Wait()
	all := []uint32{}
	for _, l := range lats {
		all = append(all, l...)
	}
	sort.Slice(all, func(i, j int) bool { return all[i] < all[j] })
	q := func(p float64) float64 {
		if len(all) == 0 {
			return 0
		}
		return float64(all[min(len(all)-1, int(p*float64(len(all))))]) / 1000
	}
	msgs := float64(n * int64(*batch))
	fmt.Printf("send conns=%d depth=%d size=%d batch=%d secs=%.1f msgs_per_s=%.0f mb_per_s=%.1f bad=%d p50_ms=%.3f p99_ms=%.3f p999_ms=%.3f max_ms=%.3f total=%.0f\n",
		*conns, *depth, *size, *batch, el, msgs/el, msgs*float64(*size)/el/1e6, bad.Load(), q(.5), q(.99), q(.999), q(1), msgs)
	codes.Range(func(k, v any) bool { fmt.Println("  code", k, v.(*atomic.Int64).Load()); return true })
	if *pid != "" {
		fmt.Printf("server_cpu_us_per_msg=%.2f ", used/msgs*1e6)
	}
	usage(0, t0, c0)
}

func pull() {
	var msgs, bytes atomic.Int64
	var wg sync.WaitGroup
	t0, c0 := time.Now(), cpu()
	end := t0.Add(time.Duration(*secs * float64(time.Second)))
	var last atomic.Int64
	for c := 0; c < *conns; c++ {
		wg.Add(1)
		go func() {
			defer wg.Done()
			nc := dial(*addr)
			defer nc.Close()
			rd := &reader{r: bufio.NewReaderSize(nc, 256<<10)}
			for q := c; q < *queues; q += *conns {
				off := int64(0)
				for time.Now().Before(end) {
					f, _ := frame(11, [][2]string{{"consumerGroup", "bench-pull"}, {"topic", *topic}, {"queueId", strconv.Itoa(q)},
						{"queueOffset", strconv.FormatInt(off, 10)}, {"maxMsgNums", strconv.Itoa(*maxMsgs)}, {"sysFlag", "4"}, {"commitOffset", "0"},
						{"suspendTimeoutMillis", "0"}, {"subscription", "*"}, {"subVersion", "0"}, {"expressionType", "TAG"}}, nil)
					_, _ = nc.Write(f) // After an error, reading the answer fails, too.
					_ = nc.SetReadDeadline(time.Now().Add(30 * time.Second))
					rp, err := rd.next(true)
					if err != nil {
						fmt.Fprintln(os.Stderr, "pull:", err)
						return
					}
					if rp.Code != 0 {
						if rp.Code != 19 && rp.Code != 20 {
							fmt.Fprintln(os.Stderr, "pull code", rp.Code, rp.Remark, rp.Ext)
						}
						break
					}
					b := rp.Body
					for len(b) >= 4 {
						n := int(binary.BigEndian.Uint32(b))
						msgs.Add(1)
						bytes.Add(int64(n))
						b = b[n:]
					}
					last.Store(time.Now().UnixNano())
					off, _ = strconv.ParseInt(rp.Ext["nextBeginOffset"], 10, 64)
				}
			}
		}()
	}
	wg.Wait()
	el := time.Since(t0).Seconds()
	if l := last.Load(); l > 0 {
		el = time.Unix(0, l).Sub(t0).Seconds()
	}
	fmt.Printf("pull conns=%d secs=%.2f msgs=%d msgs_per_s=%.0f mb_per_s=%.1f\n", *conns, el, msgs.Load(), float64(msgs.Load())/el, float64(bytes.Load())/el/1e6)
	usage(msgs.Load(), t0, c0)
}
