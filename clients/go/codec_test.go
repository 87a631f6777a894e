package holdfast

import (
	"encoding/json"
	"errors"
	"math/big"
	"os"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

type treeNode struct {
	sync.Mutex
	Parent *treeNode `json:"parent"`
	Err    error
}

type linkedNode struct {
	*linkedNode
	Set map[string]struct{}
}

func TestEncodeRejectsAValueThatWouldLoseData(t *testing.T) {
	type amount struct{ Sum big.Int }
	failed := errors.New("a")
	for want, values := range map[string][]any{
		"errors.errorString": {
			failed, []error{nil, failed}, map[string]any{"a": failed}, &treeNode{Err: failed},
			struct{ *treeNode }{&treeNode{Err: failed}},
			struct {
				Err error `json:",omitzero"`
			}{failed},
		},
		"big.Int": {amount{*big.NewInt(1)}},
		"UTF-8":   {"M\xfcller", map[string]int{"\xfc": 1}, []any{[]string{"\\\xfc"}}},
	} {
		for _, value := range values {
			if _, err := encodeJSON(value); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the error for %#v is %v, want one about %s", value, err, want)
			}
		}
	}
}

func TestEncodeAcceptsAValueThatLosesNothing(t *testing.T) {
	tree, list := &treeNode{}, &linkedNode{}
	tree.Parent, list.linkedNode = tree, list
	for _, value := range []any{
		time.Now(), "a real \uFFFD, and \\ufffd", json.RawMessage(`"\ufffd"`), list,
		&struct{ Sum big.Int }{*big.NewInt(1)}, &struct{ Unlocked sync.Mutex }{},
		struct {
			Skipped error `json:"-"`
			private error
		}{errors.New("a"), errors.New("b")},
		struct {
			*treeNode
			ParentID int `json:"parent"`
		}{tree, 1},
	} {
		// The empty object makes the encoder inspect the value.
		if _, err := encodeJSON([]any{struct{}{}, value}); err != nil {
			t.Errorf("a %T is rejected: %v", value, err)
		}
	}
}

func TestDecodeKeepsLargeIntegersAndNoOtherNumberChangesItsType(t *testing.T) {
	type inner struct{ Any any }
	type order struct {
		inner
		ID      int64
		Text    *json.Number
		ByName  map[string]inner
		private inner
	}
	got := must(decodeJSON[order]([]byte(`{"ID": 9007199254740993, "Text": 1,
		"ByName": {"a": {"Any": 2}},
		"Any": [-9007199254740992, 9007199254740991, 1e21, null, {"a": 0.5}]}`)))
	one := json.Number("1")
	want := order{ID: 9007199254740993, Text: &one, ByName: map[string]inner{"a": {2.0}}, private: inner{}}
	want.Any = []any{
		json.Number("-9007199254740992"), 9007199254740991.0, 1e21, nil, map[string]any{"a": 0.5},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the value is %#v, want %#v", got, want)
	}
	huge := strings.Repeat("7", 30)
	wantEqual(t, "30 digits", must(decodeJSON[any]([]byte(huge))), any(json.Number(huge)))
}

func TestDecodeMatchesThePublishedNumbers(t *testing.T) {
	file, err := os.ReadFile("../conformance/numbers.json")
	if err != nil {
		t.Skip("the module is not inside the Holdfast repository")
	}
	var vectors []struct{ JSON, Double string }
	if check(json.Unmarshal(file, &vectors)); len(vectors) == 0 {
		t.Fatal("there are no vectors")
	}
	for _, v := range vectors {
		data := []byte(`{"s": "\"1e400", "a": [` + v.JSON + `]}`)
		untyped, untypedErr := decodeJSON[struct{ A []any }](data)
		typed, typedErr := decodeJSON[float64]([]byte(v.JSON))
		wantEqual(t, "whether "+v.JSON+" fails in an any", untypedErr != nil, v.Double == "")
		wantEqual(t, "whether "+v.JSON+" fails in a float64", typedErr != nil, v.Double == "")
		if v.Double != "" {
			want := must(strconv.ParseFloat(v.Double, 64))
			wantEqual(t, v.JSON+" in an any", untyped.A[0], any(want))
			wantEqual(t, v.JSON+" in a float64", typed, want)
		}
	}
}

func TestDecodeFailsOnlyIfAFloatWouldRoundTheNumber(t *testing.T) {
	type order struct {
		ID    int64
		Text  json.Number
		Float float64
	}
	zeros := strings.Repeat("0", 500_000)
	for _, one := range []struct {
		fields  string
		isValid bool
	}{
		{`"Float": 9007199254740993`, false},
		{`"Float": 1790123456789012500`, true}, // as encoding/json writes 1790123456789012480
		{`"Float": 9007199254740992, "ID": 9007199254740993`, true},
		{`"Float": 1e23, "Text": 9007199254740993.0, "Unknown": [9007199254740993.0, 1e400]`, true},
		{`"Float": 9007199254740993.` + zeros, false},
		{`"Float": 9007199254740993` + zeros + `e-500000`, false},
		{`"Float": 0.5` + zeros, true},
	} {
		_, err := decodeJSON[order]([]byte("{" + one.fields + "}"))
		if (err == nil) != one.isValid {
			t.Errorf("the error for %.80s is %v", one.fields, err)
		}
	}
}

func TestDecodeRejectsTextThatIsNotUnicode(t *testing.T) {
	for text, isValid := range map[string]bool{
		"\"M\xfcller\"": false, `"\udcfc"`: false, `"\uD83D"`: false, `"\ud83d\u0041"`: false,
		`"\ud83d\ude00\n"`: true, `"\\udcfc\\"`: true, "\"\uFFFD\\ufffd\"": true,
	} {
		_, err := jsonCodec[string]{}.Decode([]byte(text))
		wantEqual(t, "whether "+text+" is decoded", err == nil, isValid)
		must(jsonCodec[json.RawMessage]{}.Decode([]byte(text)))
	}
}

func TestPushRejectsNamesThatAreNotUTF8(t *testing.T) {
	for _, option := range []PushOption{Group("\xfc"), Labels(map[string]string{"tenant": "\xfc"})} {
		step := NewQueue[int](nil, "q").PushStep(1, option)
		wantEqual(t, "the code", codeOf(step.err), "INVALID_PARAMETER")
	}
}

func TestRepeatedLabelsAreMerged(t *testing.T) {
	first := Labels(map[string]string{"tenant": "a", "level": "low"})
	got := applyPushOptions([]PushOption{first, Labels(map[string]string{"level": "high"})})["labels"]
	if want := map[string]string{"tenant": "a", "level": "high"}; !reflect.DeepEqual(got, want) {
		t.Errorf("the labels are %v, want %v", got, want)
	}
}
