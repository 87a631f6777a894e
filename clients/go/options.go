package holdfast

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Options configure a [Client]. The zero value takes its settings from the same environment
// variables as the holdfast command.
type Options struct {
	// Endpoints lists the nodes as "http://host:port", "https://host:port" or "host:port". The
	// default is HOLDFAST_ENDPOINTS, or else the nodes of "holdfast dev" on this machine.
	//
	// A path such as "/ns/staging/billing" selects a namespace for all names. It must be the same on
	// all endpoints.
	Endpoints []string

	// PreferredEndpoints lists the endpoints that the client uses whenever it can, such as the nodes
	// in its own zone. Each must be among the endpoints, but may omit the path. If Endpoints is
	// empty, the default is HOLDFAST_PREFERRED_ENDPOINTS.
	PreferredEndpoints []string

	// FinishOnClose records the item or run of a handler as done if the handler returns nil during
	// [Client.Close] and has never consulted its context. Set it unless a handler returns early for
	// another reason, such as the program's own shutdown flag. By default, such work is repeated.
	FinishOnClose bool

	// TTL is the time after which the locks of a crashed process expire. It must be between one
	// second and one day. The default is 15 seconds.
	TTL time.Duration

	// Margin is the time that a holder has to stop its work: if keep-alives fail, the holder's
	// context is cancelled this long before the lock can expire. [Client.Close] also waits this
	// long. It must be at most half of TTL. The default is a fifth of TTL.
	Margin time.Duration

	// Timeout limits a call whose context has no deadline, including its retries. Time spent
	// waiting for a lock or an item does not count. The default is 10 seconds.
	Timeout time.Duration

	// Token, TokenFile, TokenFunc and User are alternative ways to authenticate. If none is set,
	// the client uses HOLDFAST_AUTH_TOKEN, HOLDFAST_AUTH_TOKEN_FILE, or HOLDFAST_USER with
	// HOLDFAST_PASSWORD.
	//
	// The client reads TokenFile or calls TokenFunc for each connection, and reconnects when a
	// node rejects the token, so tokens can be rotated while locks are held. TokenFunc may be
	// called concurrently, and must return when its context is done.
	Token          string
	TokenFile      string
	TokenFunc      func(context.Context) (string, error)
	User, Password string

	// TLS configures the connections to https endpoints. If it is nil, the client reads the files
	// that HOLDFAST_CACERT, HOLDFAST_CERT and HOLDFAST_KEY name, again for each connection. With
	// either kind of configuration, "host:port" means "https://host:port".
	TLS *tls.Config

	// Dial opens the connections to the endpoints, for example through a tunnel. The client adds
	// TLS itself. Dial receives the host name unresolved. Without Dial, the client resolves the
	// name, and treats each of its addresses like an endpoint.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	// Owner and Labels identify this client to operators. The default owner is "user@host:pid".
	Owner  string
	Labels map[string]string

	// Logger receives reports of outages, lost locks and failed handlers. The default is
	// [slog.Default].
	Logger *slog.Logger

	// Intercept observes lock requests, pushes and the attempts of workers. The module holdfastotel
	// provides an interceptor for OpenTelemetry.
	Intercept Interceptor
}

const maxTTL = 24 * time.Hour

var localEndpoints = []string{
	"http://127.0.0.1:2379", "http://127.0.0.1:22379", "http://127.0.0.1:32379",
}

// settings are options that have been validated and completed with their defaults.
type settings struct {
	Options
	// namespace is not part of Endpoints, which only identify nodes. dialWith adds it to every URL.
	namespace string
	// guessed is true if no endpoints were configured, so there may be no cluster at all.
	guessed   bool
	preferred []int // indexes into Endpoints; all endpoints if the user has no preference
	// lookup is nil if Dial is set, because a name may exist only at the far end of a tunnel.
	lookup func(ctx context.Context, host string) ([]net.IPAddr, error)
}

func (s *settings) prefers(endpoint int) bool { return slices.Contains(s.preferred, endpoint) }

// dialer returns Dial or its default, which divides a nonzero timeout among a name's addresses.
func (s *settings) dialer(timeout time.Duration) dialFunc {
	if s.Dial != nil {
		return s.Dial
	}
	return (&net.Dialer{Timeout: timeout}).DialContext
}

func newSettings(o Options) (settings, error) {
	o.TTL = cmp.Or(o.TTL, 15*time.Second).Truncate(time.Millisecond)
	o.Margin = cmp.Or(o.Margin, o.TTL/5)
	o.Timeout = min(cmp.Or(o.Timeout, 10*time.Second), never)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	o.Labels = maps.Clone(o.Labels)
	if o.Owner == "" {
		o.Owner = defaultOwner()
	}
	s := settings{Options: o}
	if o.Dial == nil {
		s.lookup = net.DefaultResolver.LookupIPAddr
	}
	switch {
	case o.TTL < time.Second || o.TTL > maxTTL:
		return s, invalid("TTL must be between 1s and 24h, not %v", o.TTL)
	case o.Margin < 0 || o.Margin > o.TTL/2:
		return s, invalid("Margin must be between 0 and half of TTL, not %v", o.Margin)
	case o.Timeout < time.Millisecond:
		return s, invalid("Timeout must be at least 1ms, not %v", o.Timeout)
	}
	if err := s.resolveEndpoints(); err != nil {
		return s, err
	}
	if err := s.resolveCredentials(); err != nil {
		return s, err
	}
	s.warnOfPlainText()
	switch strings.ToLower(strings.TrimSpace(os.Getenv("HOLDFAST_DISCOVER"))) {
	case "", "false", "0", "no", "off":
	default:
		s.Logger.Warn("holdfast: the Go client does not support HOLDFAST_DISCOVER, and uses only " +
			"the configured endpoints; list every member, or use a load balancer")
	}
	// Report unusable certificate files now, instead of at the first request.
	if slices.ContainsFunc(s.Endpoints, isSecure) {
		if _, err := s.tlsConfig(); err != nil {
			return s, invalid("%v", err)
		}
	}
	return s, nil
}

func (s *settings) resolveEndpoints() error {
	given, preferred := strings.Join(s.Endpoints, ","), strings.Join(s.PreferredEndpoints, ",")
	if len(s.Endpoints) == 0 {
		given = os.Getenv("HOLDFAST_ENDPOINTS")
		preferred = cmp.Or(preferred, os.Getenv("HOLDFAST_PREFERRED_ENDPOINTS"))
		if s.guessed = given == ""; s.guessed {
			given = strings.Join(localEndpoints, ",")
		}
	}
	all, err := s.parseEndpoints(given)
	if err != nil {
		return err
	} else if len(all) == 0 {
		return invalid("endpoints must contain at least one URL, such as http://127.0.0.1:2379")
	}
	s.Endpoints, s.namespace = nil, all[0].namespace
	for _, e := range all {
		if e.namespace != s.namespace {
			return invalid("endpoints must be URLs with the same path (namespace), but %q and %q differ",
				all[0], e)
		}
		if !slices.Contains(s.Endpoints, e.node) {
			s.Endpoints = append(s.Endpoints, e.node)
		}
	}
	wanted, err := s.parseEndpoints(preferred)
	if err != nil {
		return err
	} else if len(wanted) == 0 {
		wanted = all
	}
	for _, e := range wanted {
		i := slices.Index(s.Endpoints, e.node)
		if i < 0 || e.namespace != "" && e.namespace != s.namespace {
			return invalid("preferred endpoints must be among the endpoints; %q is not", e)
		}
		if !s.prefers(i) {
			s.preferred = append(s.preferred, i)
		}
	}
	return nil
}

// An endpointURL is the result of parseEndpoint with a namespace, which may be empty.
type endpointURL struct{ node, namespace string }

func (e endpointURL) String() string {
	if e.namespace == "" {
		return e.node
	}
	return e.node + namespacePath + e.namespace
}

// endpointParts splits off the text after the port, which net/url would decode or partly ignore.
var endpointParts = regexp.MustCompile(`(?s)^((?:[^/?#]*://)?[^/?#]*)(?:/|(.*))$`)

// parseEndpoints parses a comma-separated list.
func (s *settings) parseEndpoints(given string) (endpoints []endpointURL, _ error) {
	const expected = "endpoints must be URLs like http://127.0.0.1:2379, not %q"
	for _, text := range strings.Split(given, ",") {
		if text = withoutInvisible(text); text == "" {
			continue
		}
		parts := endpointParts.FindStringSubmatch(text)
		url, path := parts[1], parts[2]
		if s.hasTLSOptions() && !strings.Contains(url, "://") {
			url = "https://" + url
		}
		node, ok := parseEndpoint(url)
		if !ok {
			return nil, invalid(expected, text)
		}
		if problem := pathProblem(path); problem != "" {
			return nil, invalid(expected+": %s", text, problem)
		}
		endpoints = append(endpoints, endpointURL{node, strings.TrimPrefix(path, namespacePath)})
	}
	return endpoints, nil
}

// parseEndpoint returns the endpoint in the form "http://host:port" or "https://host:port".
func parseEndpoint(text string) (string, bool) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil || u.RequestURI() != "/" {
		return "", false
	}
	scheme := strings.Replace(u.Scheme, "ws", "http", 1)
	port := cmp.Or(u.Port(), "2379")
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", false
	}
	u = &url.URL{Scheme: scheme, Host: net.JoinHostPort(strings.ToLower(u.Hostname()), port)}
	return u.String(), scheme == "http" || scheme == "https"
}

func isSecure(endpoint string) bool { return strings.HasPrefix(endpoint, "https:") }

func defaultOwner() string {
	name := strconv.Itoa(os.Getuid()) // A container's user may have no name.
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, _ := os.Hostname()
	return fmt.Sprintf("%s@%.128s:%d", name, host, os.Getpid())
}
