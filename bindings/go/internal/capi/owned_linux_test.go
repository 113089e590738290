//go:build cgo

package capi

import (
	"runtime"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

// threadTime returns the CPU time that the calling thread spends running work(). The machine's load
// does not affect the result.
func threadTime(work func()) time.Duration {
	const clockThreadCPUTime = 3
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after syscall.Timespec
	syscall.Syscall(syscall.SYS_CLOCK_GETTIME, clockThreadCPUTime,
		uintptr(unsafe.Pointer(&before)), 0)
	work()
	syscall.Syscall(syscall.SYS_CLOCK_GETTIME, clockThreadCPUTime,
		uintptr(unsafe.Pointer(&after)), 0)
	return time.Duration(after.Nano() - before.Nano())
}

func largeStorage(t *testing.T) *Storage {
	t.Helper()
	storage, err := NewMemory()
	if err != nil {
		t.Fatal(err)
	}
	data := make([]byte, 200)
	for index := uint64(1); index <= 300_000; index++ {
		one := entries(index, 1, 1)
		one[0].Data = data
		if err := storage.Append(one); err != nil {
			t.Fatal(err)
		}
	}
	return storage
}

// When a storage is garbage collected, its cleanup function must hand the freeing over to a C
// thread. Otherwise an application's goroutine leak check could report the goroutine that is still
// freeing the storage.
func TestGCCleanupOfAStorageIsMuchCheaperThanClose(t *testing.T) {
	closed, collected := largeStorage(t), largeStorage(t)
	collected.cleanup.Stop()
	defer count(-1)

	// Measure the cleanup before Close. Close frees many blocks, and the next malloc may have to
	// coalesce them all, which would add to the cleanup's measured time.
	cleanup := threadTime(func() { freeStorage(collected.pointer) })
	closing := threadTime(func() { _ = closed.Close() })

	if cleanup*5 > closing {
		t.Errorf("the cleanup should be much cheaper than Close, but took %v of CPU time, and "+
			"Close %v", cleanup, closing)
	}
}
