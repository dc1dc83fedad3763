package main

// A register keeps the write with the greatest Lamport clock. The writer's name breaks ties.
type register struct {
	value  any
	clock  int
	writer string
}

var (
	clock     int
	registers = map[int]register{}
)

// execute solves challenge 6c. It runs a transaction locally, and replicates the writes in the background.
// The bug replicates the transaction's first write to a key instead of its last.
func execute(txn [][3]any) Body {
	state.Lock()
	defer state.Unlock()
	clock++
	writes := map[int]any{}
	for i, op := range txn {
		key := int(op[1].(float64))
		if op[0] == "r" {
			txn[i][2] = registers[key].value
			continue
		}
		registers[key] = register{op[2], clock, self}
		if !*hasBug || writes[key] == nil {
			writes[key] = op[2]
		}
	}
	for _, peer := range nodes {
		if peer != self && len(writes) > 0 {
			go deliver(peer, Body{"type": "replicate", "clock": clock, "writes": writes})
		}
	}
	return Body{"type": "txn_ok", "txn": txn}
}

// deliver retries a request until it is answered.
func deliver(peer string, request Body) {
	for call(peer, request) == nil {
	}
}

// merge applies the writes of another node's transaction.
func merge(writer string, request Request) Body {
	state.Lock()
	defer state.Unlock()
	if request.Clock > clock {
		clock = request.Clock
	}
	for key, value := range request.Writes {
		old := registers[key]
		if request.Clock > old.clock || request.Clock == old.clock && writer > old.writer {
			registers[key] = register{value, request.Clock, writer}
		}
	}
	return Body{"type": "replicate_ok"}
}
