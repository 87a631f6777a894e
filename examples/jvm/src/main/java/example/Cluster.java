package example;

import io.etcd.jetcd.Client;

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
        .build();
  }
}
