package holdfast

import (
	"encoding/json"
	"os"
	"testing"
)

func TestPartitionsMatchThePublishedVectors(t *testing.T) {
	file, err := os.ReadFile("../conformance/partitions.json")
	if err != nil {
		t.Skip("the module is not inside the Holdfast repository")
	}
	var vectors []struct {
		Key              string
		Count, Partition int
	}
	if check(json.Unmarshal(file, &vectors)); len(vectors) == 0 {
		t.Fatal("there are no vectors")
	}
	for _, v := range vectors {
		if got := PartitionOf(v.Key, v.Count); got != v.Partition {
			t.Errorf("%+v: got %d", v, got)
		}
	}
}
