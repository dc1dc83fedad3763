// Copies standard input to standard output in the way that the argument names.
// A goroutine prints "tick" after a millisecond, which shows that waiting for input blocks nothing else.
package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

type rawInput struct{}

func (rawInput) Read(buffer []byte) (int, error) {
	return syscall.Read(0, buffer)
}

// pollingInput expects that a read returns at once.
type pollingInput struct{}

func (pollingInput) Read(buffer []byte) (int, error) {
	for attempts := 0; ; attempts++ {
		count, err := syscall.Read(0, buffer)
		if err != syscall.EAGAIN {
			if attempts == 0 {
				panic("the read has blocked")
			}
			return count, err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// epollInput waits on an epoll descriptor of its own before each read.
type epollInput int

func (epoll epollInput) Read(buffer []byte) (int, error) {
	for {
		if _, err := syscall.EpollWait(int(epoll), make([]syscall.EpollEvent, 1), -1); err != syscall.EINTR {
			check(err)
			return syscall.Read(0, buffer)
		}
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func copyOnce(input io.Reader) {
	buffer := make([]byte, 100)
	count, err := input.Read(buffer)
	check(err)
	written := make(chan error)
	go func() {
		_, err := os.Stdout.Write(buffer[:count])
		written <- err
	}()
	check(<-written)
}

// sleepInKernel blocks a thread without telling the runtime, so only the monitor lets others run.
func sleepInKernel() {
	check(syscall.Nanosleep(&syscall.Timespec{Sec: 3600}, nil))
}

func yieldForever() {
	for {
		runtime.Gosched()
		time.Now()
	}
}

func main() {
	time.AfterFunc(time.Millisecond, func() { fmt.Println("tick") })
	var input io.Reader = os.Stdin
	switch os.Args[1] {
	case "stdin":
	case "raw":
		input = rawInput{}
	case "polling":
		check(syscall.SetNonblock(0, true))
		input = pollingInput{}
	case "own-epoll":
		epoll, err := syscall.EpollCreate1(0)
		check(err)
		check(syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, 0, &syscall.EpollEvent{Events: syscall.EPOLLIN}))
		// Let the tick happen before this thread blocks.
		time.Sleep(2 * time.Millisecond)
		input = epollInput(epoll)
	case "new-file":
		input = os.NewFile(0, "input")
	case "new-non-blocking-file":
		check(syscall.SetNonblock(0, true))
		input = os.NewFile(0, "input")
	case "blocking-later":
		copyOnce(input)
		check(syscall.SetNonblock(0, false))
	case "child":
		child := exec.Command("cat")
		child.Stdin, child.Stdout = os.Stdin, os.Stdout
		check(child.Run())
	case "child-while-reading":
		time.AfterFunc(2*time.Millisecond, func() { check(exec.Command("true").Run()) })
	case "exec":
		copyOnce(input)
		check(syscall.Exec("/bin/cat", []string{"cat"}, nil))
	case "blocked-thread":
		copyOnce(input)
		go sleepInKernel()
	case "busy":
		go yieldForever()
	default:
		panic("unknown case")
	}
	for {
		copyOnce(input)
	}
}
