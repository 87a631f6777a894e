package holdfast.testing;

import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Map;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** A certificate authority that issues certificates with OpenSSL 3. */
public final class Certificates {
  private static final String NEW_EC = "ec -pkeyopt ec_paramgen_curve:prime256v1";

  /** The encodings of a private key in a PEM file. */
  public enum KeyFormat {
    /** An EC key that starts with {@code BEGIN PRIVATE KEY}. */
    PKCS8_EC,
    /** An RSA key that starts with {@code BEGIN PRIVATE KEY}. */
    PKCS8_RSA,
    /** A key that starts with {@code BEGIN RSA PRIVATE KEY}. */
    PKCS1_RSA,
    /** A key that starts with {@code BEGIN EC PRIVATE KEY}. */
    SEC1_EC
  }

  /** The PEM files of a certificate and its private key. */
  public record Identity(Path cert, Path key) {}

  private final Path directory;
  private int issued;

  /** Creates a new authority, whose files are stored in an existing directory. */
  public Certificates(Path directory) {
    this.directory = directory;
    openssl(
        "req -x509 -nodes -days 2 -newkey "
            + NEW_EC
            + " -keyout ca.key -out ca.crt"
            + " -addext keyUsage=critical,keyCertSign -subj",
        "/CN=holdfast test CA");
  }

  /** Returns the PEM file of the authority's own certificate. */
  public Path ca() {
    return directory.resolve("ca.crt");
  }

  /** Issues a certificate that identifies {@code user}, and that is valid for loopback servers. */
  public synchronized Identity issue(String user, KeyFormat format) {
    String name = "issued-" + ++issued;
    boolean isRsa = format == KeyFormat.PKCS8_RSA || format == KeyFormat.PKCS1_RSA;
    boolean isPkcs8 = format == KeyFormat.PKCS8_RSA || format == KeyFormat.PKCS8_EC;
    openssl(
        "req -x509 -nodes -days 2 -CA ca.crt -CAkey ca.key -newkey "
            + (isRsa ? "rsa:2048" : NEW_EC)
            + " -addext basicConstraints=critical,CA:FALSE"
            + " -addext subjectAltName=DNS:localhost,IP:127.0.0.1",
        "-keyout",
        name + ".pkcs8",
        "-out",
        name + ".crt",
        "-subj",
        "/CN=" + user);
    if (!isPkcs8) openssl("pkey -traditional", "-in", name + ".pkcs8", "-out", name + ".key");
    return new Identity(
        directory.resolve(name + ".crt"), directory.resolve(name + (isPkcs8 ? ".pkcs8" : ".key")));
  }

  /** Returns a context that trusts only this authority, and that presents {@code identity}. */
  public synchronized SSLContext sslContext(Identity identity) {
    String password = "test";
    openssl(
        "pkcs12 -export -out identity.p12 -passout pass:" + password,
        "-in",
        identity.cert().toString(),
        "-inkey",
        identity.key().toString());
    return Unchecked.get(
        () -> {
          KeyStore own =
              KeyStore.getInstance(
                  directory.resolve("identity.p12").toFile(), password.toCharArray());
          KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
          keys.init(own, password.toCharArray());
          KeyStore trusted = KeyStore.getInstance("PKCS12");
          trusted.load(null, null);
          try (InputStream pem = Files.newInputStream(ca())) {
            trusted.setCertificateEntry(
                "ca", CertificateFactory.getInstance("X.509").generateCertificate(pem));
          }
          TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
          trust.init(trusted);
          SSLContext context = SSLContext.getInstance("TLS");
          context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
          return context;
        });
  }

  private void openssl(String words, String... more) {
    List<String> command = Programs.concat(List.of(("openssl " + words).split(" ")), more);
    Programs.run(Programs.builder(command, Map.of()).directory(directory.toFile())).orThrow();
  }
}
