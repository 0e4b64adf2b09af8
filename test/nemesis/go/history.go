package main

import (
	"bytes"
	"encoding/json"
	"os"
	"sync"

	"go.etcd.io/etcd/mvcc/mvccpb"
	"golang.org/x/sys/unix"
)

// record is a line of the history; README.md lists the fields.
type record map[string]interface{}

type history struct {
	mutex sync.Mutex
	file  *os.File
}

// The nemesis appends its faults to the same file, so each line is one write.
func openHistory(path string) *history {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	must(err)
	return &history{file: file}
}

func (h *history) add(r record) {
	line, err := json.Marshal(r)
	must(err)
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.file != nil {
		_, err = h.file.Write(append(line, '\n'))
		must(err)
	}
}

// close waits for a line that is being written, and drops later ones.
func (h *history) close() {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	must(h.file.Close())
	h.file = nil
}

// now is in seconds, on the clock of Python's time.monotonic.
func now() float64 {
	var t unix.Timespec
	must(unix.ClockGettime(unix.CLOCK_MONOTONIC, &t))
	return float64(t.Sec) + float64(t.Nsec)/1e9
}

// padding follows the request's id in a large value. It is recorded only if it comes back changed.
var padding = bytes.Repeat([]byte(" ballast"), 32<<10)

func entry(kv *mvccpb.KeyValue) []interface{} {
	if kv == nil {
		return nil
	}
	value := bytes.TrimSuffix(kv.Value, padding)
	if bytes.HasPrefix(kv.Key, []byte(ballastPrefix)) && kv.Version > 0 && len(value) == len(kv.Value) {
		value = []byte("damaged ballast")
	}
	return []interface{}{string(kv.Key), string(value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease}
}

func entries(kvs ...*mvccpb.KeyValue) []interface{} {
	all := []interface{}{}
	for _, kv := range kvs {
		if kv != nil {
			all = append(all, entry(kv))
		}
	}
	return all
}
