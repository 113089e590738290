package capi

/*
#include "shim.h"
*/
import "C"

import "unsafe"

// Recovered describes a group that was recovered from a lost quorum. It mirrors raftcore_recovered.
type Recovered struct{ Group, Folder, Last uint64 }

// RecoverLostQuorum recovers groups that have lost their quorum, from the data folders of the
// surviving hosts.
func RecoverLostQuorum(folders []string) ([]Recovered, error) {
	var memory arena
	defer memory.free()
	list := array[*C.char](&memory, len(folders))
	paths := unsafe.SliceData(list)
	for i, folder := range folders {
		if err := checkPath(folder); err != nil {
			return nil, err
		}
		list[i] = memory.text(folder)
	}
	return recoveries(func(out **C.raftcore_recoveries, e *C.raftcore_error) C.int32_t {
		return C.raftcore_host_recover_lost_quorum(paths, C.size_t(len(folders)), out, e)
	})
}

// InspectSurvivor returns a report on the data folder of a host that survived a loss of quorum. The
// report is an input to RecoverSurvivor.
func InspectSurvivor(folder string) (string, error) {
	if err := checkPath(folder); err != nil {
		return "", err
	}
	var memory arena
	defer memory.free()
	var report C.raftcore_buffer
	path := memory.text(folder)
	err := do(func(e *C.raftcore_error) C.int32_t {
		return C.raftcore_host_inspect_survivor(path, &report, e)
	})
	return text(&report), err
}

// RecoverSurvivor recovers the groups in one data folder after a loss of quorum, given the
// InspectSurvivor reports of the other surviving hosts.
func RecoverSurvivor(folder string, reports []string) ([]Recovered, error) {
	if err := checkPath(folder); err != nil {
		return nil, err
	}
	var memory arena
	defer memory.free()
	list := array[C.raftcore_slice](&memory, len(reports))
	for i, report := range reports {
		list[i] = memory.slice(report)
	}
	path, first := memory.text(folder), unsafe.SliceData(list)
	return recoveries(func(out **C.raftcore_recoveries, e *C.raftcore_error) C.int32_t {
		return C.raftcore_host_recover_survivor(path, first, C.size_t(len(reports)), out, e)
	})
}

// recoveries calls a C recovery function, and copies the list of recovered groups that it returns
// into Go memory.
func recoveries(
	act func(out **C.raftcore_recoveries, e *C.raftcore_error) C.int32_t) ([]Recovered, error) {
	var out *C.raftcore_recoveries
	if err := do(func(e *C.raftcore_error) C.int32_t { return act(&out, e) }); err != nil {
		return nil, err
	}
	defer C.raftcore_recoveries_destroy(out)
	var recovered []Recovered
	for i := range int(out.count) {
		one := (*C.raftcore_recovered)(unsafe.Add(unsafe.Pointer(out.items), i*int(out.stride)))
		recovered = append(recovered,
			Recovered{uint64(one.group), uint64(one.folder), uint64(one.last)})
	}
	return recovered, nil
}
