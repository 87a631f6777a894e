package holdfast

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

// agrees checks that both decoders return the same T, and that the result does not refer to the
// input, which a connection reuses for its next frame.
func agrees[T any](t *testing.T, data []byte) {
	var want, got T
	if json.Unmarshal(data, &want) != nil {
		_ = unmarshalWire(data, &got) // Only a panic is a failure.
		return
	}
	// A node sends neither repeated names nor invalid UTF-8, on which decoders may differ.
	sent := must(json.Marshal(want))
	want = *new(T)
	check(json.Unmarshal(sent, &want))
	buf := bytes.Clone(sent)
	err := unmarshalWire(buf, &got)
	clear(buf)
	if utf8.Valid(sent) && (err != nil || !reflect.DeepEqual(got, want)) {
		t.Errorf("%s was decoded as %+v, %v", sent, got, err)
	}
}

func FuzzFramesDecodeAsWithTheStandardLibrary(f *testing.F) {
	record := `{"key":"é\u0000\"\\😀\ud83d\ude00","valueBase64":"/wA=","modRevision":9007199254740991}`
	for _, seed := range []string{
		`[{"id":1,"ok":{"a":["]}\"",null]}},{"id":2,"ok":null}]`,
		`[{"id":3,"error":{"code":"NOT_FOUND","details":{"key":"k","revision":5,"list":[{}]}}}]`,
		`[{"welcome":{"clusterId":"c","leases":[{"lease":"a","remainingMs":0}],"paceMs":0.5}}]`,
		`[{"event":"watch","id":4,"changes":[` + record + `,{"value":"","prev":` + record + `}]}]`,
		`[{"event":"lease.ended","lease":"a","reason":"expired","holders":[{}],"leader":{}}]`,
		`{"records":[` + record + `,{"keyBase64":"/w==","value":""}],"more":true,"revision":7}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		agrees[[]message](t, data)
		agrees[wireRange](t, data)
	})
}

func TestMalformedFramesAreRejected(t *testing.T) {
	deep := strings.Repeat("[", maxFrameBytes/2)
	for _, frame := range []string{
		``, `[{"id":1,"ok":{}}`, `[{"id":1,"ok":{"a":}}]`, `[{"id":"1"}]`, `[{"id":1}]x`,
		`[{"ok":` + deep, `[{"unknown":` + deep, `[{"error":{"details":{"a":` + deep,
	} {
		if unmarshalWire([]byte(frame), new([]message)) == nil {
			t.Errorf("%.40s was accepted", frame)
		}
	}
}
