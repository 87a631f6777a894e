package example;

import io.etcd.jetcd.Client;
import java.time.Duration;

final class Cluster {
  private static final String LOCAL =
      "http://127.0.0.1:2379,http://127.0.0.1:22379,http://127.0.0.1:32379";

  private Cluster() {}

  /** Connects to the URLs in HOLDFAST_ENDPOINTS, or to the cluster of `holdfast dev`. */
  static Client connect() {
    String endpoints = System.getenv().getOrDefault("HOLDFAST_ENDPOINTS", LOCAL);
    return Client.builder()
        .endpoints(endpoints.split(","))
        .loadBalancerPolicy("round_robin")
        // Leave a node that has stopped responding before a lease of 30 s expires.
        .keepaliveTime(Duration.ofSeconds(10))
        .keepaliveTimeout(Duration.ofSeconds(5))
        // Without this, calls block for as long as the cluster is down.
        .waitForReady(false)
        .build();
  }
}
