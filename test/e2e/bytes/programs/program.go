// The Go client's program, which is built in the module of clients/go. ../program.ts describes the
// protocol.
package main

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"log"
	"os"
	"strings"

	holdfast "holdfast/clients/go"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func run(ctx context.Context, hf *holdfast.Client, command, name string, data []byte) string {
	queue := holdfast.NewQueue[string](hf, name)
	raw := holdfast.NewQueue[string](hf, name).WithCodec(holdfast.TextCodec{})
	switch command {
	case "put":
		must(hf.KV.Put(ctx, name, data))
		return ""
	case "get":
		return string(must(hf.KV.Get(ctx, name)).Value)
	case "push":
		return fmt.Sprint(must(raw.Push(ctx, string(data))).ID)
	case "take":
		item := must(raw.Claim(ctx, 1))[0]
		return must(item.Value, item.Ack(ctx))
	case "parse":
		return must(queue.Claim(ctx, 1))[0].Value
	default:
		return fmt.Sprint(must(queue.Purge(ctx, holdfast.AllItems().InGroup(string(data)), "")))
	}
}

func main() {
	hf := must(holdfast.Connect(holdfast.Options{}))
	defer hf.Close()
	encoding, input := base64.StdEncoding, bufio.NewReader(os.Stdin)
	for {
		line, err := input.ReadString('\n')
		if err != nil {
			return
		}
		words := strings.Split(strings.TrimSuffix(line, "\n"), " ")
		name, data := must(encoding.DecodeString(words[1])), must(encoding.DecodeString(words[2]))
		result := run(context.Background(), hf, words[0], string(name), data)
		fmt.Println(encoding.EncodeToString([]byte(result)))
	}
}
