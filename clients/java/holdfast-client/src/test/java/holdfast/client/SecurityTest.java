package holdfast.client;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.HoldfastException.Outcome;
import holdfast.client.Loss.Reason;
import holdfast.testing.Certificates.Identity;
import holdfast.testing.Certificates.KeyFormat;
import holdfast.testing.Response;
import holdfast.testing.TestCluster;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class SecurityTest extends ClientFixture {
  private static TestCluster cluster;
  private static TestCluster mutual;

  @TempDir Path directory;

  @BeforeAll
  static void start() {
    cluster = TestCluster.startTls(1, "--allowed-hosts=other.test");
    mutual = TestCluster.startMutualTls(1);
  }

  @AfterAll
  static void stop() {
    cluster.close();
    mutual.close();
  }

  @Override
  TestCluster cluster() {
    return cluster;
  }

  /** The endpoint has no scheme, so the CA file turns TLS on. */
  private static HoldfastBuilder anonymous(TestCluster target, String... namesAndValues) {
    Map<String, String> variables = new HashMap<>();
    variables.put("HOLDFAST_ENDPOINTS", target.endpoints().get(0).replace("https://", ""));
    variables.put("HOLDFAST_CACERT", target.certificates().ca().toString());
    for (int i = 0; i < namesAndValues.length; i += 2) {
      variables.put(namesAndValues[i], namesAndValues[i + 1]);
    }
    return new HoldfastBuilder(variables).timeout(PATIENCE);
  }

  private Object userOf(HoldfastBuilder builder) {
    return connect(builder).call("auth.whoami", Map.of()).get("user");
  }

  /** Creates a user who may use the lock of this test, and returns a token. */
  private Response newUser() {
    post("user.add", "{'user':'%s'}", name);
    post("role.add", "{'role':'%s'}", name);
    permit();
    post("user.grant", "{'user':'%s','role':'%1$s'}", name);
    return newToken();
  }

  private void permit() {
    post("role.grant", "{'role':'%s','verbs':['lock'],'prefix':'%1$s'}", name);
  }

  private Response newToken() {
    return post("token.create", "{'user':'%s'}", name);
  }

  @Test
  void aTokenGivesItsUsersPermissions() throws Exception {
    Holdfast hf = connect(anonymous(cluster, "HOLDFAST_AUTH_TOKEN", newUser().text("token")));
    hf.lock(name).acquire().close();
    assertFails("PERMISSION_DENIED", Outcome.NOT_APPLIED, hf.lock("forbidden")::acquire);
    assertFails(
        "NOT_AUTHENTICATED", Outcome.NOT_APPLIED, connect(anonymous(cluster)).lock(name)::acquire);
  }

  @Test
  void aWatchSurvivesARotatedTokenAndFailsWithoutItsPermission() throws Exception {
    Response old = newUser();
    post("role.grant", "{'role':'%s','verbs':['read','append'],'prefix':'%1$s-keys'}", name);
    Path file = Files.writeString(directory.resolve("token"), old.text("token"));
    KeyValueStore kv = connect(anonymous(cluster).tokenFile(file)).kv();
    Watch<KeyChange> watch = kv.watchPrefix(name + "-keys");
    Watch<KeyChange> fixed =
        connect(anonymous(cluster).token(old.text("token"))).kv().watch(name + "-keys");
    post("token.revoke", "{'id':%d}", old.number("id"));
    WatchFixture.assertFailsWith("NOT_AUTHENTICATED", fixed);
    post("kv.put", "{'key':'%s-keys','value':'a'}", name);
    Files.writeString(file, newToken().text("token"));
    assertThat(WatchFixture.nextValue(watch)).isEqualTo("a");
    kv.append(name + "-keys", "b");
    assertThat(WatchFixture.nextValue(watch)).isEqualTo("b");
    post("user.revoke", "{'user':'%s','role':'%1$s'}", name);
    WatchFixture.assertFailsWith("PERMISSION_DENIED", watch);
  }

  @Test
  void aPasswordLogsIn() {
    post("user.add", "{'user':'%s','password':'pä:ss word'}", name);
    assertThat(userOf(anonymous(cluster, "HOLDFAST_USER", name, "HOLDFAST_PASSWORD", "pä:ss word")))
        .isEqualTo(name);
    assertThat(
            assertThrows(
                HoldfastException.class,
                connect(anonymous(cluster).login(name, "wrong")).lock(name)::acquire))
        .hasMessageContaining("password");
  }

  @Test
  void aHolderKeepsItsLockWhenItsTokenFileIsRotatedLate() throws Exception {
    Response old = newUser();
    Path file = Files.writeString(directory.resolve("token"), old.text("token"));
    var reads = new AtomicInteger();
    Supplier<String> token =
        () -> {
          reads.incrementAndGet();
          return Credentials.file(file).header();
        };
    Holdfast fromFile = connect(anonymous(cluster, "HOLDFAST_AUTH_TOKEN_FILE", file.toString()));
    Holdfast fromSupplier = connect(anonymous(cluster).tokenSupplier(token));
    Held held = fromFile.lock(name).ttl(ofMinutes(1)).acquire();
    post("token.revoke", "{'id':%d}", old.number("id"));
    Task<String> waiter = inBackground(turnOf(fromSupplier));
    eventually().until(() -> reads.get() > 2);
    Files.writeString(file, newToken().text("token") + "\n");
    renewNow(held);
    held.close();
    assertThat(waiter.get()).isGreaterThan(held.key());
  }

  @Test
  void aRevokedPermissionIsReportedAMarginBeforeTheGracePeriodEnds() throws Exception {
    HoldfastBuilder builder = anonymous(cluster).token(newUser().text("token"));
    // The grace period is a minute. Only a large margin makes the test shorter.
    Held held = connect(builder.ttl(ofMinutes(2)).margin(ofSeconds(58))).lock(name).acquire();
    post("role.revoke", "{'role':'%s','prefix':'%1$s'}", name);
    renewNow(held);
    assertThat(held.remaining()).isLessThanOrEqualTo(ofMillis(1400));
    assertThat(awaitLoss(held).message()).contains("the permission was revoked");
    assertThat(inspect().text("holders.0.key")).isEqualTo(held.key());
    // If the permission were given back, renewals would keep an unclosed handle's lock forever.
    assertThat(((Grant) held).core.renewer.stop()).isEmpty();
    assertLost(Reason.BROKEN, held::close);
    assertThat(inspect().number("holderCount")).isZero();
  }

  @Test
  void aPermissionThatIsGivenBackKeepsTheLock() throws Exception {
    HoldfastBuilder builder = anonymous(cluster).token(newUser().text("token"));
    Held held = connect(builder.ttl(ofMinutes(2))).lock(name).acquire();
    post("role.revoke", "{'role':'%s','prefix':'%1$s'}", name);
    renewNow(held);
    assertThat(held.remaining()).isLessThan(ofSeconds(36));
    permit();
    renewNow(held);
    assertThat(held.remaining()).isGreaterThan(ofSeconds(36));
  }

  @ParameterizedTest
  @EnumSource
  void aCertificateLogsIn(KeyFormat format) {
    Identity root = mutual.certificates().issue("root", format);
    HoldfastBuilder builder =
        anonymous(
            mutual, "HOLDFAST_CERT", root.cert().toString(), "HOLDFAST_KEY", root.key().toString());
    assertThat(userOf(builder)).isEqualTo("root");
  }

  @Test
  void oneFileWithAMarkAndCrCanContainTheCertificateAndTheKey() throws IOException {
    Identity root = mutual.certificates().issue("root", KeyFormat.SEC1_EC);
    String both = "\uFEFF" + Files.readString(root.key()) + Files.readString(root.cert());
    Path file = Files.writeString(directory.resolve("both"), both.replace("\n", "\r"));
    assertThat(userOf(anonymous(mutual, "HOLDFAST_CERT", file.toString()))).isEqualTo("root");
  }

  @Test
  void aChainCanContainDuplicatesAndUnrelatedCertificates() throws IOException {
    Identity root = mutual.certificates().issue("root", KeyFormat.PKCS8_EC);
    String joined =
        Files.readString(root.cert()).repeat(2)
            + Files.readString(mutual.certificates().issue("other", KeyFormat.PKCS8_EC).cert())
            + Files.readString(mutual.certificates().ca());
    Path file = Files.writeString(directory.resolve("chain"), joined);
    assertThat(userOf(anonymous(mutual).certificate(file, root.key()))).isEqualTo("root");
  }

  @Test
  void anSslContextReplacesTheFiles() {
    Identity root = mutual.certificates().issue("root", KeyFormat.PKCS8_EC);
    HoldfastBuilder builder = anonymous(mutual, "HOLDFAST_CACERT", "no such file");
    assertThat(userOf(builder.sslContext(mutual.certificates().sslContext(root))))
        .isEqualTo("root");
  }

  private void assertRejected(HoldfastBuilder builder, String... explanations) {
    Holdfast hf = connect(builder.timeout(ofMillis(500)));
    // On a busy machine, the time can run out before the first handshake has finished.
    eventually()
        .untilAsserted(
            () ->
                assertThatThrownBy(() -> hf.kv().get(name)).hasMessageContainingAll(explanations));
  }

  @Test
  void aServerOfAnotherCaIsRejected() {
    assertRejected(builder().caFile(mutual.certificates().ca()), "PKIX", "HOLDFAST_CACERT");
  }

  @Test
  void aServerWithAnotherNameIsRejected() {
    String endpoint = cluster.endpoints().get(0).replace("127.0.0.1", "other.test");
    Nodes.Resolver resolver = host -> InetAddress.getAllByName("127.0.0.1");
    assertRejected(builder().endpoints(endpoint).resolver(resolver), "matching other.test");
  }

  @Test
  void aMissingClientCertificateIsExplained() {
    assertThatThrownBy(connect(anonymous(mutual)).lock(name)::acquire)
        .hasMessageContaining("client certificate missing");
  }

  @Test
  void replacedFilesAreReadAgainUnlessTheyAreInvalid() throws IOException {
    Path file = Files.copy(mutual.certificates().ca(), directory.resolve("ca"));
    var core = new Core(builder().caFile(file).settings(), InetAddress::getAllByName);
    Holdfast hf = closedLater(new Holdfast(core));
    var files = (PemFiles) core.settings.tls();
    Object first = files.get();
    Files.writeString(file, "");
    files.refresh();
    assertThat(files.get()).isSameAs(first);
    Files.write(file, Files.readAllBytes(cluster.certificates().ca()));
    eventually().until(() -> !files.get().equals(first));
    assertThat(hf.sequence(name).next()).isOne();
  }
}
