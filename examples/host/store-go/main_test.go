package main

import (
	"strings"
	"testing"
)

func TestRestoreReplacesTheState(t *testing.T) {
	var saved strings.Builder
	restored := store{"old": nil}
	if err := (store{"tea": []byte("green")}).Save(&saved); err != nil {
		t.Fatal(err)
	}
	err := restored.Restore(strings.NewReader(saved.String()))
	if err != nil || len(restored) != 1 || string(restored["tea"]) != "green" {
		t.Errorf("%q, %v", restored, err)
	}
}
