// The keys of a bucket as registers: put, update and get. Every value is written once, so it stands for its revision.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math/rand"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/nats-io/nats.go/jetstream"
)

type entry struct {
	value    string
	revision uint64
}

func use(name, url, bucket string) {
	js := connect(url)
	kv := insist(func(ctx context.Context) (jetstream.KeyValue, error) { return js.KeyValue(ctx, bucket) })
	seen := map[string]entry{}
	for n := 0; ; n++ {
		id, key := fmt.Sprint(name, "-", n), fmt.Sprint("k", rand.Intn(3))
		last, isSeen := seen[key]
		kind := []string{"get", "get", "get", "put", "update"}[rand.Intn(5)]
		if !isSeen {
			kind = "get"
		}
		note("call", id, bucket, kind, key, last.value)
		var refusal *jetstream.APIError
		if found, err := perform(kv, kind, key, id, last.revision); err == nil {
			seen[key] = found
			note("return", id, found.value)
		} else if errors.As(err, &refusal) && refusal.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequence {
			note("return", id, "refused")
		} else if errors.Is(err, jetstream.ErrKeyNotFound) {
			note("return", id, "missing")
		}
		time.Sleep(time.Duration(20+rand.Intn(40)) * time.Millisecond)
	}
}

func perform(kv jetstream.KeyValue, kind, key, value string, revision uint64) (found entry, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	found.value = value
	switch kind {
	case "put":
		found.revision, err = kv.Put(ctx, key, []byte(value))
	case "update":
		found.revision, err = kv.Update(ctx, key, []byte(value), revision)
	default:
		var got jetstream.KeyValueEntry
		if got, err = kv.Get(ctx, key); err == nil {
			found = entry{string(got.Value()), got.Revision()}
		}
	}
	return found, err
}

// operation has the value that was read or written as its Result, or "refused".
type operation struct {
	Kind, Key, Expected, Result string
	Call, Return                int64
}

var register = porcupine.Model{
	Init: func() any { return "first" },
	Step: func(state, input, _ any) (bool, any) {
		switch op := input.(operation); {
		case op.Kind == "get":
			return state == op.Result, state
		case op.Result == "refused":
			return state != op.Expected, state
		default:
			return op.Kind == "put" || state == op.Expected, op.Result
		}
	},
}

func check(text []byte) porcupine.CheckResult {
	var operations []operation
	if err := json.Unmarshal(text, &operations); err != nil {
		log.Fatal(err)
	}
	byKey := map[string][]porcupine.Operation{}
	for _, op := range operations {
		byKey[op.Key] = append(byKey[op.Key], porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
	}
	verdict := porcupine.Ok
	for _, history := range byKey {
		if result := porcupine.CheckOperationsTimeout(register, history, 20*time.Second); result == porcupine.Illegal {
			return result
		} else if result != porcupine.Ok {
			verdict = result
		}
	}
	return verdict
}
