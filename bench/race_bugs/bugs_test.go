// Races and deadlocks in Go. "bugs -test.run NAME" runs one. With the argument "fixed" it is corrected.
package bugs

import (
	"flag"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
)

func fixed() bool { return flag.NArg() > 0 }

// With WARM_UP=N, N harmless calls of the same code come first.
var warmUps, _ = strconv.Atoi(os.Getenv("WARM_UP"))

func TestMain(m *testing.M) {
	flag.Parse()
	test := map[string]func(*testing.T){
		"lock_across_send": Test_lock_across_send, "close_against_send": Test_close_against_send,
		"read_lock_twice": Test_read_lock_twice, "lost_wake_up": Test_lost_wake_up,
		"double_close": Test_double_close, "circle_of_three": Test_circle_of_three,
	}[flag.Lookup("test.run").Value.String()]
	for ; warmUps > 0; warmUps-- {
		test(nil)
	}
	m.Run()
}

func all(jobs ...func()) {
	if warmUps > 0 {
		for i := range jobs {
			jobs[len(jobs)-1-i]()
		}
		return
	}
	var group sync.WaitGroup
	group.Add(len(jobs))
	for _, job := range jobs {
		go func(job func()) {
			job()
			group.Done()
		}(job)
	}
	group.Wait()
}

func Test_lock_across_send(t *testing.T) {
	var lock sync.Mutex
	events := make(chan int)
	subscribed := false
	all(func() {
		lock.Lock()
		subscribed = true
		lock.Unlock()
		lock.Lock()
		subscribed = false
		lock.Unlock()
		<-events
	}, func() {
		lock.Lock()
		if subscribed && !fixed() {
			events <- 1
		}
		lock.Unlock()
		close(events)
	})
}

func Test_close_against_send(t *testing.T) {
	var lock sync.Mutex
	var closed int32
	queue := make(chan int, 1)
	all(func() {
		if fixed() {
			lock.Lock()
			defer lock.Unlock()
		}
		if atomic.LoadInt32(&closed) == 0 {
			queue <- 1
		}
	}, func() {
		lock.Lock()
		defer lock.Unlock()
		atomic.StoreInt32(&closed, 1)
		close(queue)
	})
}

func Test_read_lock_twice(t *testing.T) {
	var lock sync.RWMutex
	all(func() {
		lock.RLock()
		defer lock.RUnlock()
		if !fixed() {
			lock.RLock()
			defer lock.RUnlock()
		}
	}, func() {
		lock.Lock()
		defer lock.Unlock()
	})
}

func Test_lost_wake_up(t *testing.T) {
	var ready int32
	wake := make(chan bool, flag.NArg())
	all(func() {
		if atomic.LoadInt32(&ready) == 0 {
			<-wake
		}
	}, func() {
		atomic.StoreInt32(&ready, 1)
		select {
		case wake <- true:
		default:
		}
	})
}

func Test_double_close(t *testing.T) {
	var once sync.Once
	stopped := make(chan bool)
	stop := func() {
		select {
		case <-stopped:
		default:
			if fixed() {
				once.Do(func() { close(stopped) })
			} else {
				close(stopped)
			}
		}
	}
	all(stop, stop)
}

func Test_circle_of_three(t *testing.T) {
	var forks [3]sync.Mutex
	eat := func(first, second int) func() {
		if fixed() && first > second {
			first, second = second, first
		}
		return func() {
			forks[first].Lock()
			defer forks[first].Unlock()
			forks[second].Lock()
			defer forks[second].Unlock()
		}
	}
	all(eat(0, 1), eat(1, 2), eat(2, 0))
}
