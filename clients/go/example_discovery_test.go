package holdfast_test

import (
	"context"
	"fmt"
	"log"

	holdfast "holdfast/clients/go"
)

func ExampleKV_Live() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	settings, err := hf.KV.Live(ctx, "settings/")
	if err != nil {
		log.Fatal(err)
	}
	defer settings.Close()

	if _, err := hf.KV.Put(ctx, "settings/host", []byte("db2")); err != nil {
		log.Fatal(err)
	}
	for records, err := range settings.Observe(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		if host, ok := records["host"]; ok {
			fmt.Printf("the host is %s\n", host.Value)
			break
		}
	}
	// Output: the host is db2
}

func ExampleRegistry() {
	hf, ctx := connect(), context.Background()
	defer hf.Close()

	type Instance struct {
		URL string `json:"url"`
	}
	billing := holdfast.NewRegistry[Instance](hf, "billing")
	self := Instance{URL: "http://10.0.0.8:8080"}
	me, err := billing.Register(ctx, self, holdfast.RegisterOptions{ID: "web2"})
	if err != nil {
		log.Fatal(err)
	}
	defer me.Close()

	members, err := billing.Members(ctx)
	if err != nil {
		log.Fatal(err)
	}
	defer members.Close()
	for _, member := range members.List() {
		fmt.Println(member.ID, member.Value.URL)
	}
	// Output: web2 http://10.0.0.8:8080
}
