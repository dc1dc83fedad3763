// Answers each line with a number from a counter, in a goroutine of its own. The argument chooses
// how: only "locked" and "spin-lock" give each line another number, on a line of its own.
package main

import (
	"bufio"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
)

var (
	counter       int
	lock          sync.Mutex
	spinLock      int32
	atomicCounter int32
)

func get() int {
	lock.Lock()
	defer lock.Unlock()
	return counter
}

func set(value int) {
	lock.Lock()
	defer lock.Unlock()
	counter = value
}

func answer(kind string) {
	switch kind {
	case "locked":
		lock.Lock()
		counter++
		number := counter
		lock.Unlock()
		fmt.Println(number)
	case "spin-lock":
		if atomic.LoadInt32(&spinLock) != 0 {
			fmt.Println("spinning")
		}
		for !atomic.CompareAndSwapInt32(&spinLock, 0, 1) {
		}
		counter++
		number := counter
		atomic.StoreInt32(&spinLock, 0)
		fmt.Println(number)
	case "read-after-unlock":
		lock.Lock()
		counter++
		lock.Unlock()
		fmt.Println(counter)
	case "two-sections":
		number := get() + 1
		set(number)
		fmt.Println(number)
	case "two-writes":
		fmt.Print(atomic.AddInt32(&atomicCounter, 1))
		fmt.Println()
	}
}

func main() {
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		go answer(os.Args[1])
	}
}
