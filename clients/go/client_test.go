package holdfast

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestOperationsMatchTheProtocol(t *testing.T) {
	table, err := os.ReadFile("../../src/protocol/operation-table.ts")
	if err != nil {
		t.Skip("the module is not inside the Holdfast repository")
	}
	row := regexp.MustCompile(
		`"([\w.]+)":\s+(\w+)\("(\w+)",\s+"(\w+)",\s+"(\w+)"`)
	rows := row.FindAllStringSubmatch(string(table), -1)
	if len(rows) < 80 {
		t.Fatalf("only %d operations were found", len(rows))
	}
	for _, r := range rows {
		op, kind, retry, wait, needs := r[1], r[2], r[3], r[4], r[5]
		var want traits
		for trait, applies := range map[traits]bool{
			read: kind != "write" || retry == "safe", once: retry == "once",
			local:    needs != "quorum",
			blocking: wait != "prompt" && wait != "longPoll", streamed: kind == "stream",
		} {
			if applies {
				want |= trait
			}
		}
		if got := traitsOf(op); got != want {
			t.Errorf("operations.go gives %s the traits %06b, want %06b", op, got, want)
		}
	}
}

func FuzzByteStringsSurviveEncoding(f *testing.F) {
	for _, seed := range []string{"", "a\"\\\n\x00\x1f", "é\u2028😀", "\xff", "\xed\xa0\x80"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var got wireRecord
		encoded := must(appendFields(nil, fields{"key": text, "value": []byte(text), "none": nil}))
		check(unmarshalWire(encoded, &got))
		if r := got.record(); r.Key != text || string(r.Value) != text || !utf8.Valid(encoded) {
			t.Errorf("%q was encoded as %s", text, encoded)
		}
		note := remark(strings.Repeat(text, 600) + "x").(string)
		if len(note) > maxRemarkBytes || !utf8.ValidString(note) {
			t.Errorf("the remark %q would be rejected", note)
		}
	})
}

func clearEnvironment(t *testing.T) {
	for _, name := range []string{
		"ENDPOINTS", "AUTH_TOKEN", "AUTH_TOKEN_FILE", "USER", "PASSWORD", "CACERT", "CERT", "KEY",
	} {
		t.Setenv("HOLDFAST_"+name, "")
	}
}

func writeFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestEndpoints(t *testing.T) {
	clearEnvironment(t)
	t.Setenv("HOLDFAST_ENDPOINTS", "\uFEFF a , HTTPS://B:1/\u200B,wss://[::1],,a:2379")
	want := []string{"http://a:2379", "https://b:1", "https://[::1]:2379"}
	if got := must(newSettings(Options{})).Endpoints; !slices.Equal(got, want) {
		t.Errorf("the endpoints are %v, want %v", got, want)
	}
}

func TestInvalidOptionsAreNamed(t *testing.T) {
	for want, options := range map[string]Options{
		"ftp://a":      {Endpoints: []string{"ftp://a"}},
		"a/v1":         {Endpoints: []string{"a/v1"}},
		"a:99999":      {Endpoints: []string{"a:99999"}},
		"at least one": {Endpoints: []string{""}},
		"TTL must":     {TTL: 15},
		"Margin":       {TTL: time.Second, Margin: time.Second},
		"Timeout":      {Timeout: 10},
		"only one":     {Token: "a", TokenFile: "b"},
		"together":     {User: "a"},
		"colon":        {User: "a:b", Password: "c"},
	} {
		if _, err := Connect(options); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error for %+v is %v, want it to contain %q", options, err, want)
		}
	}
}

func TestCredentialsComeFromTheEnvironment(t *testing.T) {
	for _, test := range []struct{ name, value, want string }{
		{"HOLDFAST_AUTH_TOKEN", "\uFEFFt1\r\n", "t1"},
		{"HOLDFAST_AUTH_TOKEN_FILE", writeFile(t, "\uFEFFt2\r\n"), "t2"},
		{"HOLDFAST_AUTH_TOKEN", "\u200Bt\u00A03\u2060\n", "t3"},
		{"HOLDFAST_AUTH_TOKEN_FILE", writeFile(t, "\u200Bt\u00AD\uFEFF4\r\n\x1A"), "t4"},
		{"HOLDFAST_USER", "ana", "Basic YW5hOnB3"},
	} {
		clearEnvironment(t)
		t.Setenv("HOLDFAST_PASSWORD", "pw\n")
		t.Setenv(test.name, test.value)
		n := newFakeNode(t)
		check(n.client().Ready(testContext(t)))
		if got := receive(t, n.hellos)["token"]; got != test.want {
			t.Errorf("with %s, the token is %q, want %q", test.name, got, test.want)
		}
	}
}

func TestFilesInOtherEncodingsAreRejected(t *testing.T) {
	for _, content := range []string{"\xFF\xFEt\x00", "t\x00", "caf\xE9"} {
		path := writeFile(t, content)
		if _, err := readToken(path); err == nil || !strings.Contains(err.Error(), "save it as UTF-8") {
			t.Errorf("the error for the token %q is %v, want advice to save it as UTF-8", content, err)
		}
		if _, err := readKeyPair(path, path); err == nil || !strings.Contains(err.Error(), "to PEM") {
			t.Errorf("the error for the key %q is %v, want advice to convert it to PEM", content, err)
		}
	}
}

func TestTLS(t *testing.T) {
	clearEnvironment(t)
	secure, plain := newUnstartedNode(t), newFakeNode(t)
	secure.StartTLS()
	for endpoint, want := range map[string]string{
		secure.URL:              "HOLDFAST_CACERT",
		"https" + plain.URL[4:]: "use http://",
	} {
		err := newClient(t, Options{Endpoints: []string{endpoint}}).Ready(testContext(t))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want it to contain %q", err, want)
		}
	}
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	t.Setenv("HOLDFAST_CACERT", writeFile(t, "\uFEFF"+strings.ReplaceAll(string(ca), "\n", "\r")))
	check(secure.client().Ready(testContext(t)))
	withoutScheme := Options{Endpoints: []string{strings.TrimPrefix(secure.URL, "https://")}}
	check(newClient(t, withoutScheme).Ready(testContext(t)))
}

func TestCredentialsInPlainTextDespiteTLSAreReported(t *testing.T) {
	clearEnvironment(t)
	var log strings.Builder
	must(newSettings(Options{
		Endpoints: []string{"a", "http://b"}, TLS: new(tls.Config), Token: "t1",
		Logger: slog.New(slog.NewTextHandler(&log, nil)),
	}))
	if want := "unencrypted to http://b:2379;"; !strings.Contains(log.String(), want) {
		t.Errorf("the log is %q, want it to contain %q", log.String(), want)
	}
}

func TestWriteWithoutConnectionHadNoEffect(t *testing.T) {
	// The listener accepts connections and never responds, so Close also interrupts a handshake.
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { listener.Close() })
	for _, scheme := range []string{"http://", "https://"} {
		endpoints := []string{scheme + listener.Addr().String()}
		c := newClient(t, Options{Endpoints: endpoints, Timeout: 20 * time.Millisecond})
		_, err := c.KV.Put(context.Background(), "a", nil)
		wantError(t, err, ErrUnavailable)

		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
		_, err = c.Lock("a").Acquire(ctx)
		cancel()
		if wantError(t, err, context.DeadlineExceeded); errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("the outcome of a request that was never sent is unknown: %v", err)
		}
	}
}

func TestCancelledWriteHasUnknownOutcome(t *testing.T) {
	n := newFakeNode(t, "kv.put")
	c, cause := n.client(), errors.New("the user left")
	ctx, cancel := context.WithCancelCause(testContext(t))
	result := background(func() error {
		_, err := c.KV.Put(ctx, "a", nil)
		return err
	})
	n.next("kv.put")
	cancel(cause)
	wantError(t, receive(t, result), ErrOutcomeUnknown, context.Canceled, cause)
}

func TestWritesInFlightAreLimited(t *testing.T) {
	n := newFakeNode(t, "kv.put")
	c, ctx := n.client(), testContext(t)
	h := must(c.Lock("a").Acquire(ctx))
	for range maxInFlight + 10 {
		go c.KV.Put(ctx, "a", nil)
	}
	eventually(t, "the limit is reached", func() bool { return len(n.held) >= maxInFlight })
	check(h.Release()) // A release is not held back, and follows any write that was not.
	if got := len(n.held); got != maxInFlight {
		t.Errorf("%d writes are in flight, want %d", got, maxInFlight)
	}
	for range maxInFlight + 10 {
		n.next("kv.put").answer()
	}
}

func TestSecondConditionOfOneKindIsRejected(t *testing.T) {
	c, ctx := newFakeNode(t).client(), testContext(t)
	a, b := must(c.Lock("a").Acquire(ctx)), must(c.Lock("b").Acquire(ctx))
	_, put := c.KV.Put(ctx, "k", nil, HeldBy(a), HeldBy(b))
	_, deleted := c.KV.Delete(ctx, "k", IfRevision(1), IfRevision(2))
	for _, err := range []error{put, deleted} {
		if codeOf(err) != "INVALID_PARAMETER" {
			t.Errorf("the error is %v, want INVALID_PARAMETER", err)
		}
	}
	must(c.KV.Put(ctx, "k", nil, HeldBy(a), IfAbsent()))
}

func TestLargestValueOfControlCharactersFitsInAFrame(t *testing.T) {
	value := make([]byte, maxBytesInFlight)
	k := newCall("kv.put", fields{"key": "a", "value": value}, ordinary)
	if k.lastFailure != nil {
		t.Fatal(k.lastFailure)
	}
	var got wireValue
	if check(json.Unmarshal(k.params, &got)); !slices.Equal(got.value(), value) {
		t.Errorf("the value has changed")
	}
}

func TestUnusableRequestsFailWithoutBeingSent(t *testing.T) {
	n := newFakeNode(t)
	c, ctx := n.client(), testContext(t)
	_, tooLarge := c.KV.Put(ctx, "a", make([]byte, 5<<20))
	_, everything := c.KV.DeletePrefix(ctx, "")
	_, notJSON := NewQueue[func()](c, "q").Push(ctx, func() {})
	stream := c.Call(ctx, "watch.start", nil, nil)
	for _, err := range []error{tooLarge, everything, notJSON, stream} {
		if code := codeOf(err); code != "INVALID_PARAMETER" && code != "FRAME_TOO_LARGE" {
			t.Errorf("the error is %v", err)
		}
	}
	if len(n.hellos) != 0 {
		t.Errorf("the client has connected")
	}
}

func TestSlowWatcherMissesNothing(t *testing.T) {
	const total = maxUnreadEvents + 10 // The events of one frame arrive before any is read.
	n := newFakeNode(t, "watch.start")
	c := n.client()
	result := background(func() error {
		next := int64(1)
		for change, err := range c.KV.Watch(testContext(t), "", From(1)) {
			if err != nil || change.ModRevision != next {
				return errors.Join(err, errors.New("a change was skipped or repeated"))
			}
			if next++; next > total {
				break
			}
		}
		return nil
	})
	// The node resumes wherever the client asks it to, because a busy machine may add a reconnect.
	for {
		select {
		case err := <-result:
			check(err)
			if n.count("watch.start") < 2 {
				t.Errorf("the client has buffered all events instead of restarting the stream")
			}
			return
		case r := <-n.held:
			r.send(fields{"id": r.ID, "ok": fields{"revision": total}})
			var events []fields
			for i := int(r.Params["from"].(float64)); i <= total; i++ {
				changes := []fields{{"kind": "put", "key": "a", "modRevision": i}}
				events = append(events,
					fields{"event": "watch", "id": r.ID, "revision": i, "changes": changes})
			}
			r.send(events...)
		}
	}
}
