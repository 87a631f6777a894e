package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.security.auth.x500.X500Principal;

/** Builds an {@link SSLContext} from PEM files, and builds it again when the files are replaced. */
final class PemFiles implements Supplier<SSLContext> {
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN (RSA |EC |)PRIVATE KEY-----([A-Za-z0-9+/=\\s]*)-----END");
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN CERTIFICATE-----([A-Za-z0-9+/=\\s]*)-----END");
  private static final Map<String, String> SIGNATURES =
      Map.of("RSA", "SHA256withRSA", "EC", "SHA256withECDSA");
  private static final char[] NO_PASSWORD = {};

  private final Path caFile;
  private final Path certFile;
  private final Path keyFile;
  private List<String> contents = List.of();
  private volatile SSLContext context;

  /** Each file may be null. Without a key file, the key is read from the certificate's file. */
  PemFiles(Path caFile, Path certFile, Path keyFile) {
    this.caFile = caFile;
    this.certFile = certFile;
    this.keyFile = keyFile == null ? certFile : keyFile;
    try {
      load();
    } catch (IOException | GeneralSecurityException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  @Override
  public SSLContext get() {
    return context;
  }

  void refresh() {
    try {
      load();
    } catch (IOException | GeneralSecurityException e) {
      Threads.LOG.log(WARNING, "the previous TLS files stay in use: " + e.getMessage());
    }
  }

  private synchronized void load() throws IOException, GeneralSecurityException {
    String ca = caFile == null ? "" : Texts.read("CA file", caFile);
    String cert = certFile == null ? "" : Texts.read("certificate file", certFile);
    String key = certFile == null ? "" : Texts.read("key file", keyFile);
    if (!List.of(ca, cert, key).equals(contents)) {
      SSLContext fresh = SSLContext.getInstance("TLS");
      fresh.init(
          certFile == null ? null : identity(cert, key), caFile == null ? null : trust(ca), null);
      context = fresh;
      contents = List.of(ca, cert, key);
    }
  }

  private TrustManager[] trust(String pem) throws IOException, GeneralSecurityException {
    KeyStore store = emptyStore();
    for (Certificate certificate : certificates(pem, caFile)) {
      store.setCertificateEntry("ca" + store.size(), certificate);
    }
    var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    return factory.getTrustManagers();
  }

  private KeyManager[] identity(String certPem, String keyPem)
      throws IOException, GeneralSecurityException {
    Certificate[] chain = chainOf(certificates(certPem, certFile));
    KeyStore store = emptyStore();
    store.setKeyEntry("client", privateKey(keyPem, chain[0]), NO_PASSWORD, chain);
    var factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    factory.init(store, NO_PASSWORD);
    return factory.getKeyManagers();
  }

  /**
   * Returns the first certificate, followed by its issuers. The JDK rejects a chain with duplicates
   * or in another order, which OpenSSL accepts.
   */
  private static Certificate[] chainOf(List<X509Certificate> certificates) {
    Set<X509Certificate> unused = new LinkedHashSet<>(certificates);
    List<X509Certificate> chain = new ArrayList<>();
    for (X509Certificate next = certificates.get(0); next != null; ) {
      chain.add(next);
      unused.remove(next);
      X500Principal issuer = next.getIssuerX500Principal();
      next =
          unused.stream()
              .filter(other -> other.getSubjectX500Principal().equals(issuer))
              .findFirst()
              .orElse(null);
    }
    return chain.toArray(Certificate[]::new);
  }

  private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    return store;
  }

  private static List<X509Certificate> certificates(String pem, Path file) throws IOException {
    List<X509Certificate> found = new ArrayList<>();
    for (Matcher block = CERTIFICATE.matcher(pem); block.find(); ) {
      try {
        var der = new ByteArrayInputStream(Base64.getMimeDecoder().decode(block.group(1)));
        found.add(
            (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(der));
      } catch (GeneralSecurityException | IllegalArgumentException e) {
        throw new IOException(file + " contains a damaged certificate", e);
      }
    }
    if (found.isEmpty()) {
      throw new IOException(file + " contains no certificate in PEM format");
    }
    return found;
  }

  private PrivateKey privateKey(String pem, Certificate certificate) throws IOException {
    Matcher block = KEY.matcher(pem);
    if (!block.find()) {
      String flaw =
          pem.contains("ENCRYPTED")
              ? " is encrypted; decrypt it"
              : " contains no private key in PEM format";
      throw new IOException("the key file " + keyFile + flaw);
    }
    String problem = "the key in " + keyFile + " does not match the certificate in " + certFile;
    PublicKey publicKey = certificate.getPublicKey();
    try {
      byte[] der = Base64.getMimeDecoder().decode(block.group(2));
      byte[] pkcs8 = block.group(1).isEmpty() ? der : toPkcs8(der, publicKey.getEncoded());
      KeyFactory factory = KeyFactory.getInstance(publicKey.getAlgorithm());
      PrivateKey key = factory.generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
      if (isPair(key, publicKey)) {
        return key;
      }
    } catch (GeneralSecurityException | RuntimeException e) {
      throw new IOException(problem, e);
    }
    throw new IOException(problem);
  }

  /** During a rotation, only one of the two files may have been replaced yet. */
  private static boolean isPair(PrivateKey key, PublicKey publicKey)
      throws GeneralSecurityException {
    String algorithm = SIGNATURES.get(key.getAlgorithm());
    if (algorithm == null) {
      return true;
    }
    Signature signature = Signature.getInstance(algorithm);
    signature.initSign(key);
    byte[] signed = signature.sign();
    signature.initVerify(publicKey);
    return signature.verify(signed);
  }

  /**
   * The JDK reads only PKCS#8, but cfssl and cert-manager write PKCS#1 and SEC 1. PKCS#8 wraps
   * those in the sequence (0, algorithm, key), and a public key starts with the same algorithm.
   */
  private static byte[] toPkcs8(byte[] key, byte[] publicKey) {
    int start = publicKey[1] < 0 ? 2 + (publicKey[1] & 0x7f) : 2;
    int algorithmLength = 2 + (publicKey[start + 1] & 0x7f);
    var fields = new ByteArrayOutputStream();
    fields.writeBytes(new byte[] {2, 1, 0});
    fields.write(publicKey, start, algorithmLength);
    fields.writeBytes(tagged(0x04, key));
    return tagged(0x30, fields.toByteArray());
  }

  /** DER requires the shortest form of a length. */
  private static byte[] tagged(int tag, byte[] content) {
    var der = new ByteArrayOutputStream();
    der.write(tag);
    if (content.length > 0xff) {
      der.write(0x82);
      der.write(content.length >> 8);
    } else if (content.length > 0x7f) {
      der.write(0x81);
    }
    der.write(content.length);
    der.writeBytes(content);
    return der.toByteArray();
  }
}
