package holdfast

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

func (s *settings) resolveCredentials() error {
	given := 0
	for _, set := range []bool{s.Token != "", s.TokenFile != "", s.TokenFunc != nil, s.User != ""} {
		if set {
			given++
		}
	}
	switch {
	case given > 1:
		return invalid("set only one of Token, TokenFile, TokenFunc and User")
	case (s.User == "") != (s.Password == ""):
		return invalid("User and Password must be set together")
	case given == 0:
		s.credentialsFromEnvironment()
	}
	if strings.Contains(s.User, ":") {
		return invalid("the user name %q must not contain a colon", s.User)
	}
	if path := s.TokenFile; path != "" {
		warn := sync.OnceFunc(func() {
			s.Logger.Warn("holdfast: the token file is empty, so the client sends no token", "path", path)
		})
		s.TokenFunc = func(context.Context) (string, error) {
			token, err := readToken(path)
			if errors.Is(err, errEmpty) { // A cluster without access control needs no token.
				warn()
				return "", nil
			}
			return token, err
		}
	}
	return nil
}

func (s *settings) credentialsFromEnvironment() {
	s.Token = withoutInvisible(os.Getenv("HOLDFAST_AUTH_TOKEN"))
	if s.Token != "" {
		return
	}
	if s.TokenFile = os.Getenv("HOLDFAST_AUTH_TOKEN_FILE"); s.TokenFile != "" {
		return
	}
	s.User = os.Getenv("HOLDFAST_USER")
	s.Password = strings.TrimRight(os.Getenv("HOLDFAST_PASSWORD"), "\r\n")
}

// authorization returns the token for a hello message, or "" if the client has no credentials.
func (s *settings) authorization(ctx context.Context) (string, error) {
	switch {
	case s.User != "":
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(s.User+":"+s.Password)), nil
	case s.TokenFunc != nil:
		token, err := s.TokenFunc(ctx)
		if err != nil {
			return "", fmt.Errorf("cannot obtain a token: %w", err)
		}
		return strings.TrimSpace(token), nil
	}
	return strings.TrimSpace(s.Token), nil
}

func (s *settings) hasTLSOptions() bool {
	return s.TLS != nil || os.Getenv("HOLDFAST_CACERT") != "" || os.Getenv("HOLDFAST_CERT") != ""
}

// warnOfPlainText does not fail, because clients list both kinds of endpoints while a cluster is
// being moved to TLS.
func (s *settings) warnOfPlainText() {
	plain := slices.DeleteFunc(slices.Clone(s.Endpoints), isSecure)
	hasSecret := s.Token != "" || s.TokenFunc != nil || s.User != ""
	if len(plain) > 0 && hasSecret && s.hasTLSOptions() && !s.guessed {
		s.Logger.Warn("holdfast: TLS is configured, but the credentials are sent unencrypted to " +
			strings.Join(plain, ", ") + "; use https:// instead")
	}
}

// verifies reports whether the client checks the endpoint's certificate. A program that checks
// certificates with its own callback must also set InsecureSkipVerify.
func (s *settings) verifies(endpoint int) bool {
	skips := s.TLS != nil && s.TLS.InsecureSkipVerify &&
		s.TLS.VerifyConnection == nil && s.TLS.VerifyPeerCertificate == nil
	return isSecure(s.Endpoints[endpoint]) && !skips
}

// tlsConfig returns the configuration for one connection.
func (s *settings) tlsConfig() (*tls.Config, error) {
	if s.TLS != nil {
		config := s.TLS.Clone()
		config.NextProtos = nil // A WebSocket needs HTTP/1.1, even if the configuration offers h2.
		return config, nil
	}
	config := new(tls.Config)
	if path := os.Getenv("HOLDFAST_CACERT"); path != "" {
		pem, err := readText("CA file", path, maxPEMFileBytes)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(pem)) {
			return nil, fmt.Errorf("the CA file %s contains no certificate in PEM format", path)
		}
	}
	if path := os.Getenv("HOLDFAST_CERT"); path != "" {
		pair, err := readKeyPair(path, cmp.Or(os.Getenv("HOLDFAST_KEY"), path))
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

func readKeyPair(certPath, keyPath string) (pair tls.Certificate, err error) {
	cert, err := readText("certificate file", certPath, maxPEMFileBytes)
	if err != nil {
		return pair, err
	}
	key, err := readText("key file", keyPath, maxPEMFileBytes)
	if err != nil {
		return pair, err
	}
	if strings.Contains(key, "ENCRYPTED PRIVATE KEY") || strings.Contains(key, "4,ENCRYPTED") {
		return pair, fmt.Errorf("the key file %s is encrypted; decrypt it", keyPath)
	}
	if pair, err = tls.X509KeyPair([]byte(cert), []byte(key)); err != nil {
		err = fmt.Errorf("the certificate in %s and the key in %s are not a valid pair: %w",
			certPath, keyPath, err)
	}
	return pair, err
}

func readToken(path string) (string, error) {
	text, err := readText("token file", path, maxTokenFileBytes)
	token := withoutInvisible(text)
	switch {
	case err != nil:
		return "", err
	case token == "":
		return "", errEmpty
	case strings.Contains(token, "\n"):
		return "", fmt.Errorf("the token file %s has several lines; keep only the token", path)
	}
	return token, nil
}

// withoutInvisible trims a token or URL, and removes characters such as zero-width and non-breaking
// spaces. NUL indicates a wrong encoding, and tabs and line ends separate words, so those are kept.
func withoutInvisible(text string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Cf, unicode.Z) && !strings.ContainsRune("\x00\t\n\r ", r) {
			return -1
		}
		return r
	}, text))
}

const (
	// A node accepts no larger request headers.
	maxTokenFileBytes = 16 << 10
	// A system's bundle of all public CAs is smaller than 1 MiB.
	maxPEMFileBytes = 64 << 20
)

var errEmpty = errors.New("empty")

// plainText also removes the byte order marks that concatenated files have between their parts.
var plainText = strings.NewReplacer("\uFEFF", "", "\r\n", "\n", "\r", "\n")

// readText returns the trimmed text of a UTF-8 file, with LF line endings.
func readText(what, path string, maxBytes int) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("cannot read the %s: %w", what, err)
	}
	defer file.Close()
	raw, err := io.ReadAll(io.LimitReader(file, int64(maxBytes)+1))
	if err != nil {
		return "", fmt.Errorf("cannot read the %s: %w", what, err)
	}
	if len(raw) > maxBytes {
		return "", fmt.Errorf("the %s %s is larger than %d KiB; check the path", what, path, maxBytes>>10)
	}
	text := string(raw)
	// UTF-16 without a byte order mark can be valid UTF-8, but it contains NULs.
	if !utf8.ValidString(text) || strings.Contains(text, "\x00") {
		advice := "save it as UTF-8, not as UTF-16 or Latin-1"
		if what != "token file" {
			advice += ". If it is DER or PKCS #12, convert it to PEM"
		}
		return "", fmt.Errorf("the %s %s is not UTF-8 text; %s", what, path, advice)
	}
	if text = strings.TrimSpace(plainText.Replace(text)); text == "" {
		return "", fmt.Errorf("the %s %s is %w", what, path, errEmpty)
	}
	return text, nil
}
