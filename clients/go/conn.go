package holdfast

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
)

const maxFrameBytes = 64 << 20

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// A conn is one WebSocket connection to a node. The goroutine that dialled it owns it until the
// welcome has arrived.
type conn struct {
	ws       *websocket.Conn
	socket   net.Conn
	endpoint int    // index into the client's endpoints
	address  string // the chosen address of the endpoint's name, if any
	token    string
	buf      []byte // the frame that is being read

	// The handshake sets these fields.
	leases     []string   // the leases that the hello listed; the node sends events only for these
	renewal    *call      // the keep-alive in flight, if any
	renewalErr *wireError // why the last keep-alive failed, if it did
	welcome    *welcome
	roundTrip  time.Duration // from the hello to the welcome
	attempt    *attempt      // set while a search has not decided whether to use the connection

	wake      chan struct{} // tells the writer that the outbox has changed
	dropped   chan struct{} // closed when the client stops using the connection
	receiving atomic.Bool   // more of an unhandled frame has arrived since the last check
	writing   atomic.Bool   // the writer may be blocked by the network
	burst     atomic.Bool   // the last frame contained several messages
}

// A refusal is a connection failure that a retry will not fix.
type refusal struct{ code, reason string }

func (r *refusal) Error() string { return r.reason }

// dial opens a WebSocket to an endpoint, but does not send the hello.
func (c *Client) dial(ctx context.Context, endpoint int, open dialFunc) (*conn, error) {
	token, err := c.settings.authorization(ctx)
	if err != nil {
		return nil, err
	}
	return c.dialWith(ctx, endpoint, token, open)
}

// dialWith is like dial, for a caller that has already obtained the token.
func (c *Client) dialWith(ctx context.Context, endpoint int, token string, open dialFunc) (*conn, error) {
	url := endpointURL{c.settings.Endpoints[endpoint], c.settings.namespace}.String()
	var socket net.Conn
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, address string) (_ net.Conn, err error) {
			socket, err = open(ctx, network, address)
			return socket, err
		},
	}
	// This also ends a dial or a TLS handshake that the transport continues in the background.
	defer transport.CloseIdleConnections()
	if isSecure(url) {
		config, err := c.settings.tlsConfig()
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = config
	}
	ws, response, err := websocket.Dial(ctx, url+"/v1/ws", &websocket.DialOptions{
		Subprotocols: []string{subprotocol},
		HTTPClient: &http.Client{
			Transport: transport,
			// The token is meant for the configured endpoints only.
			CheckRedirect: func(*http.Request, []*http.Request) error {
				return http.ErrUseLastResponse
			},
		},
	})
	if err != nil {
		return nil, explainDial(err, response, c.settings.namespace)
	}
	ws.SetReadLimit(maxFrameBytes)
	return &conn{
		ws: ws, socket: socket, endpoint: endpoint, token: token,
		wake: make(chan struct{}, 1), dropped: make(chan struct{}),
	}, nil
}

// explainDial replaces the long chain of messages in err with its cause and a remedy.
func explainDial(err error, response *http.Response, namespace string) error {
	var (
		authority   x509.UnknownAuthorityError
		certificate *tls.CertificateVerificationError
		record      tls.RecordHeaderError
		network     *net.OpError
	)
	switch {
	case response != nil:
		return explainResponse(response, namespace)
	case errors.As(err, &authority):
		return &refusal{"UNAVAILABLE", "its certificate is not signed by a trusted CA; provide " +
			"the CA's certificate in HOLDFAST_CACERT or Options.TLS"}
	case errors.As(err, &certificate):
		reason := "its certificate is not accepted: " + certificate.Err.Error()
		return &refusal{"UNAVAILABLE", reason}
	case errors.As(err, &record), errors.Is(err, http.ErrSchemeMismatch):
		return &refusal{"UNAVAILABLE", "it does not use TLS on this port; use http:// in its URL"}
	case errors.As(err, &network):
		return network.Err
	}
	return err
}

func explainResponse(response *http.Response, namespace string) error {
	status := response.StatusCode
	r := &refusal{"UNAVAILABLE", fmt.Sprintf(
		"HTTP %d instead of a WebSocket upgrade; check the endpoint and any proxy", status)}
	var body struct{ Error *wireError }
	if response.Body != nil && json.NewDecoder(response.Body).Decode(&body) == nil {
		if body.Error != nil {
			r = &refusal{body.Error.Code, body.Error.Message}
		}
	}
	if namespace != "" && strings.HasPrefix(r.reason, unknownPath) {
		r.reason = fmt.Sprintf("the namespace %q needs nodes of 0.13.0 or later; upgrade the node", namespace)
	}
	temporary := []int{http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests}
	if status/100 != 4 || slices.Contains(temporary, status) {
		return errors.New(r.reason)
	}
	return r
}

// read returns the messages of the next frame, and the size of the frame.
func (cn *conn) read(ctx context.Context) ([]message, int, error) {
	_, r, err := cn.ws.Reader(ctx)
	if err != nil {
		return nil, 0, err
	}
	buf := cn.buf[:0]
	for {
		cn.receiving.Store(true)
		buf = slices.Grow(buf, 4096)
		n, err := r.Read(buf[len(buf) : len(buf)+4096])
		buf = buf[:len(buf)+n]
		if err == io.EOF {
			break
		} else if err != nil {
			return nil, 0, err
		}
	}
	if cap(buf) <= 4*largeBytes {
		cn.buf = buf
	}
	var messages []message
	if err := unmarshalWire(buf, &messages); err != nil {
		return nil, 0, fmt.Errorf("the node sent a malformed frame: %w", err)
	}
	return messages, len(buf), nil
}

func (cn *conn) wakeWriter() {
	select {
	case cn.wake <- struct{}{}:
	default:
	}
}

func (c *Client) startReader(cn *conn) { c.spawn(func() { c.lost(cn, c.readFrames(cn)) }) }

func (c *Client) hangUp(cn *conn) {
	close(cn.dropped)
	c.goroutines.Add(1)
	go func() { // Closing a TLS connection can block.
		defer c.goroutines.Done()
		cn.ws.CloseNow()
	}()
}

// lost handles the failure of a connection's reader or writer.
func (c *Client) lost(cn *conn, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if errors.Is(err, io.EOF) {
		err = errors.New("the node closed the connection")
	}
	if a := cn.attempt; a != nil {
		a.s.fail(a, err)
	} else if c.link.conn == cn {
		c.reconnect(err.Error())
	}
}

func (c *Client) readFrames(cn *conn) error {
	for {
		messages, size, err := cn.read(context.Background())
		if err != nil {
			return err
		}
		cn.burst.Store(len(messages) > 1)
		c.mu.Lock()
		c.receiveFrame(cn, messages, size)
		cn.receiving.Store(false)
		c.mu.Unlock()
	}
}

func (c *Client) receiveFrame(cn *conn, messages []message, size int) {
	if a := cn.attempt; a != nil {
		c.takeRenewal(cn, messages)
		a.s.judge(a)
		return
	}
	for i := 0; i < len(messages) && c.link.conn == cn; i++ {
		c.receive(&messages[i], size/len(messages))
	}
	if c.link.conn == cn {
		now := c.clock.now()
		c.policy.heard(now)
		c.review(now)
	}
}

func (c *Client) writeFrames(cn *conn) error {
	var buf []byte
	for {
		select {
		case <-cn.dropped:
			return net.ErrClosed
		case <-cn.wake:
		}
		if cn.burst.Load() {
			// Several callers have just received their responses. Let them submit their next
			// requests, so that these share a frame.
			runtime.Gosched()
		}
		c.mu.Lock()
		if buf = buf[:0]; c.link.conn == cn {
			if buf = c.nextFrame(buf); c.link.doubt != noDoubt {
				c.review(c.clock.now())
			}
			if len(buf) > 0 && len(c.outbox.queue)+len(c.outbox.cancels) > 0 {
				cn.wakeWriter()
			}
		}
		c.mu.Unlock()
		if len(buf) == 0 {
			continue
		}
		cn.writing.Store(true)
		if err := cn.ws.Write(context.Background(), websocket.MessageText, buf); err != nil {
			return err
		}
		cn.writing.Store(false)
		if cap(buf) > 4*largeBytes {
			buf = nil
		}
	}
}
