package capi

import (
	"strings"
	"testing"
)

// This test changes a variable of the package, so it must not be parallel.
func TestALibraryThatIsOlderThanTheHeadersIsRefused(t *testing.T) {
	defer func(linked uint32) { libraryVersion = linked }(libraryVersion)
	libraryVersion = headerVersion - 1
	_, opening := Open(t.TempDir(), Options{})
	_, simulating := Simulate(SimulationOptions{})
	for _, err := range []error{opening, simulating} {
		if err == nil || !strings.Contains(err.Error(), "upgrade the library") {
			t.Errorf("got %v, want the advice to upgrade the library", err)
		}
	}
	libraryVersion = headerVersion + 1
	if err := checkLibrary(); err != nil {
		t.Errorf("a newer library: %v", err)
	}
}
