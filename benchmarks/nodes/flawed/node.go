// Solutions to four challenges, with one flaw each. The argument names the flaw:
//
//	go build -o flawed benchmarks/nodes/flawed/node.go
//	eddy test 3c --bin ./flawed --swarm -- aliased-batch
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sort"
	"strings"
	"sync"
	"time"
)

// Body holds the fields of a message. Numbers are json.Number.
type Body map[string]any

// A solution handles each request in a goroutine of its own.
type solution interface {
	// handle returns the reply to a request, or nil for none.
	handle(src string, request Body) Body
	// background runs beside the handlers, once the node is initialized.
	background()
}

var flaws = map[string]solution{
	"unlocked-read":     &uniqueIDs{},
	"aliased-batch":     &broadcast{seen: map[int]bool{}, queues: map[string][]int{}},
	"retried-cas":       counter{},
	"unseen-own-writes": &transactions{registers: map[string]register{}, queues: map[string][]Body{}},
}

// uniqueIDs is for challenge 2. It reads its counter after the unlock, so two requests can get the same id.
type uniqueIDs struct {
	lock  sync.Mutex
	count int
}

func (u *uniqueIDs) handle(src string, _ Body) Body {
	u.lock.Lock()
	u.count++
	u.lock.Unlock()
	fmt.Fprintln(os.Stderr, "generate for", src)
	return Body{"type": "generate_ok", "id": fmt.Sprint(nodeID, "-", u.count)} // the flaw
}

func (*uniqueIDs) background() {}

// broadcast is for challenge 3c, with the first node as a hub. A queue shares its array with the batch that was sent
// last, so new values overwrite a batch that waits for a retry.
type broadcast struct {
	lock   sync.Mutex
	seen   map[int]bool
	values []int
	queues map[string][]int
}

func (b *broadcast) handle(src string, request Body) Body {
	b.lock.Lock()
	defer b.lock.Unlock()
	switch request["type"] {
	case "topology":
		return Body{"type": "topology_ok"}
	case "broadcast":
		b.add(src, integer(request["message"]))
		return Body{"type": "broadcast_ok"}
	case "gossip":
		for _, value := range request["messages"].([]any) {
			b.add(src, integer(value))
		}
		return Body{"type": "gossip_ok"}
	case "read":
		return Body{"type": "read_ok", "messages": append([]int{}, b.values...)}
	}
	return nil
}

func (b *broadcast) add(src string, value int) {
	if b.seen[value] {
		return
	}
	b.seen[value] = true
	b.values = append(b.values, value)
	for _, peer := range peers {
		if peer != src && (nodeID == firstNode || peer == firstNode) {
			b.queues[peer] = append(b.queues[peer], value)
		}
	}
}

func (b *broadcast) background() {
	for range time.Tick(150 * time.Millisecond) {
		b.lock.Lock()
		for _, peer := range peers {
			if batch := b.queues[peer]; len(batch) > 0 {
				deliver(peer, Body{"type": "gossip", "messages": batch})
				b.queues[peer] = batch[:0] // the flaw
			}
		}
		b.lock.Unlock()
	}
}

// counter is for challenge 4. It retries a compare-and-set that timed out, although that may have been applied.
type counter struct{}

func (c counter) handle(_ string, request Body) Body {
	switch request["type"] {
	case "add":
		for {
			value := c.read()
			sum := value + integer(request["delta"])
			cas := Body{"type": "cas", "key": "c", "from": value, "to": sum, "create_if_not_exists": true}
			if call("seq-kv", cas, 100*time.Millisecond)["type"] == "cas_ok" { // the flaw
				return Body{"type": "add_ok"}
			}
		}
	case "read":
		// A write of its own keeps seq-kv from serving this node a stale value.
		call("seq-kv", Body{"type": "write", "key": "sync-" + nodeID, "value": rand.Int63n(1 << 50)}, time.Second)
		return Body{"type": "read_ok", "value": c.read()}
	}
	return nil
}

func (counter) read() int {
	for {
		switch reply := call("seq-kv", Body{"type": "read", "key": "c"}, time.Second); reply["type"] {
		case "read_ok":
			return integer(reply["value"])
		case "error":
			return 0
		}
	}
}

func (counter) background() {}

// transactions is for challenge 6c. It buffers writes until the commit, but a read does not look in that buffer.
type transactions struct {
	lock      sync.Mutex
	clock     int // a Lamport clock
	registers map[string]register
	queues    map[string][]Body
}

// A register holds the write with the greatest time and node.
type register struct {
	value any
	time  int
	node  string
}

func (t *transactions) handle(src string, request Body) Body {
	t.lock.Lock()
	defer t.lock.Unlock()
	switch request["type"] {
	case "txn":
		t.execute(request["txn"].([]any))
		return Body{"type": "txn_ok", "txn": request["txn"]}
	case "replicate":
		for _, item := range request["txns"].([]any) {
			txn := item.(map[string]any)
			t.commit(txn["writes"].(map[string]any), integer(txn["time"]), src)
		}
		return Body{"type": "replicate_ok"}
	}
	return nil
}

// execute commits a transaction, and fills in the values of its reads.
func (t *transactions) execute(txn []any) {
	writes := Body{}
	for _, item := range txn {
		operation := item.([]any)
		key := fmt.Sprint(operation[1])
		if operation[0] == "r" {
			operation[2] = t.registers[key].value // the flaw
		} else {
			writes[key] = operation[2]
		}
	}
	t.commit(writes, t.clock+1, nodeID)
	if len(writes) > 0 {
		for _, peer := range peers {
			t.queues[peer] = append(t.queues[peer], Body{"time": t.clock, "writes": writes})
		}
	}
}

func (t *transactions) commit(writes Body, at int, node string) {
	if at > t.clock {
		t.clock = at
	}
	for key, value := range writes {
		if old := t.registers[key]; at > old.time || at == old.time && node >= old.node {
			t.registers[key] = register{value, at, node}
		}
	}
}

func (t *transactions) background() {
	for range time.Tick(100 * time.Millisecond) {
		t.lock.Lock()
		for peer, txns := range t.queues {
			deliver(peer, Body{"type": "replicate", "txns": txns})
			delete(t.queues, peer)
		}
		t.lock.Unlock()
	}
}

// The rest is the runtime, which has no flaw.

var (
	nodeID    string
	firstNode string
	peers     []string

	output  sync.Mutex // guards stdout
	pending sync.Mutex // guards the variables below
	lastID  int
	calls   = map[int]chan Body{}
)

func integer(value any) int {
	number, err := value.(json.Number).Int64()
	if err != nil {
		log.Fatal(err)
	}
	return int(number)
}

// with returns a shallow copy of a body with one more field.
func with(body Body, name string, value any) Body {
	copied := Body{}
	for field, old := range body {
		copied[field] = old
	}
	copied[name] = value
	return copied
}

func send(dest string, body Body) {
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(Body{"src": nodeID, "dest": dest, "body": body}); err != nil {
		log.Fatal(err)
	}
}

// call sends a request and returns the reply, or nil if none arrives in time.
func call(dest string, request Body, timeout time.Duration) Body {
	reply := make(chan Body, 1)
	pending.Lock()
	lastID++
	id := lastID
	calls[id] = reply
	pending.Unlock()
	defer takeCall(id)
	send(dest, with(request, "msg_id", id))
	select {
	case body := <-reply:
		return body
	case <-time.After(timeout):
		return nil
	}
}

// takeCall removes a pending call, and returns the channel for its reply. That is nil if the call has ended.
func takeCall(id int) chan Body {
	pending.Lock()
	defer pending.Unlock()
	reply := calls[id]
	delete(calls, id)
	return reply
}

// deliver retries a request in the background until it is acknowledged.
func deliver(dest string, request Body) {
	go func() {
		for call(dest, request, time.Second) == nil {
		}
	}()
}

func receive(node solution, src string, body Body) {
	if id, isReply := body["in_reply_to"]; isReply {
		if reply := takeCall(integer(id)); reply != nil {
			reply <- body
		}
	} else if body["type"] == "init" {
		nodeID = body["node_id"].(string)
		nodes := body["node_ids"].([]any)
		firstNode = nodes[0].(string)
		for _, other := range nodes {
			if other != nodeID {
				peers = append(peers, other.(string))
			}
		}
		send(src, Body{"type": "init_ok", "in_reply_to": body["msg_id"]})
		go node.background()
	} else {
		go func() {
			if reply := node.handle(src, body); reply != nil {
				send(src, with(reply, "in_reply_to", body["msg_id"]))
			}
		}()
	}
}

func main() {
	argument := strings.Join(os.Args[1:], " ")
	node := flaws[argument]
	if node == nil {
		var names []string
		for name := range flaws {
			names = append(names, name)
		}
		sort.Strings(names)
		log.Fatalf("expected one of the flaws %s as the argument, not %q", strings.Join(names, ", "), argument)
	}
	messages := json.NewDecoder(os.Stdin)
	messages.UseNumber()
	for messages.More() {
		var message struct {
			Src  string
			Body Body
		}
		if err := messages.Decode(&message); err != nil {
			log.Fatal(err)
		}
		receive(node, message.Src, message.Body)
	}
}
