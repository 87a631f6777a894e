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
	check(json.Unmarshal(data, &want))
	buf := bytes.Clone(data)
	err := unmarshalWire(buf, &got)
	clear(buf)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s was decoded as %+v, %v", data, got, err)
	}
}

const (
	sampleRecord  = `{"key":"é\u0000\"\\😀\ud83d\ude00","valueBase64":"/wA=","modRevision":9007199254740991}`
	sampleListing = `{"records":[` + sampleRecord + `,{"keyBase64":"/w==","value":""}],"more":true}`
)

var sampleFrames = []string{
	`[{"id":1,"ok":{"a":["]}\"",null]}},{"id":2,"ok":null}]`,
	`[{"id":3,"error":{"code":"NOT_FOUND","details":{"key":"k","revision":5,"list":[{}]}}}]`,
	`[{"welcome":{"clusterId":"c","leases":[{"lease":"a","remainingMs":0}],"paceMs":0.5}}]`,
	`[{"event":"watch","changes":[` + sampleRecord + `,{"value":"","prev":` + sampleRecord + `}]}]`,
	`[{"event":"lease.ended","lease":"a","reason":"expired","holders":[{}],"leader":{}}]`,
}

func TestFramesDecodeAsWithTheStandardLibrary(t *testing.T) {
	for _, frame := range sampleFrames {
		agrees[[]message](t, []byte(frame))
	}
	agrees[wireRange](t, []byte(sampleListing))
}

// agreesOnceNormalized first removes repeated names and invalid UTF-8, which no node sends and on
// which decoders may differ. For the data itself, only a panic is a failure.
func agreesOnceNormalized[T any](t *testing.T, data []byte) {
	_ = unmarshalWire(data, new(T))
	var value T
	if json.Unmarshal(data, &value) != nil {
		return
	}
	if normalized := must(json.Marshal(value)); utf8.Valid(normalized) {
		agrees[T](t, normalized)
	}
}

func FuzzFramesDecodeAsWithTheStandardLibrary(f *testing.F) {
	for _, seed := range append(sampleFrames, sampleListing) {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		agreesOnceNormalized[[]message](t, data)
		agreesOnceNormalized[wireRange](t, data)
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
