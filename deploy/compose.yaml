# Three nodes on one machine, for trying Holdfast and for testing your own services:
#
#   docker compose --file deploy/compose.yaml up --build --wait
#
# Clients on this machine find the nodes without any configuration. The cluster does not survive the
# loss of the machine, so in production, run each node on a separate machine, and synchronize
# the machines' clocks.
name: holdfast

x-node: &node
  # Without `image`, each service gets its own tag. Parallel builds of a shared tag can fail with
  # "image already exists". The three images share their layers.
  build: { context: .., dockerfile: deploy/Dockerfile }
  # Never run a public image that happens to have the same name.
  pull_policy: build
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test:
      - CMD
      - node
      - --eval
      # Podman splits this argument at spaces, so it must contain none.
      - "fetch('http://127.0.0.1:2379/readyz').then(r=>process.exit(r.ok?0:1))"
    interval: 5s
    timeout: 5s
    start_period: 60s

x-environment: &environment
  # There is no TLS or access control. Only the container network keeps other clients out.
  HOLDFAST_INSECURE: "true"
  HOLDFAST_INITIAL_CLUSTER: n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380

services:
  n1:
    <<: *node
    environment:
      <<: *environment
      HOLDFAST_NAME: n1
      # The address for other services on this network.
      HOLDFAST_ADVERTISE_CLIENT_URLS: http://n1:2379
    volumes: ["n1:/var/lib/holdfast"]
    ports: ["127.0.0.1:2379:2379"]
  n2:
    <<: *node
    environment:
      <<: *environment
      HOLDFAST_NAME: n2
      HOLDFAST_ADVERTISE_CLIENT_URLS: http://n2:2379
    volumes: ["n2:/var/lib/holdfast"]
    ports: ["127.0.0.1:22379:2379"]
  n3:
    <<: *node
    environment:
      <<: *environment
      HOLDFAST_NAME: n3
      HOLDFAST_ADVERTISE_CLIENT_URLS: http://n3:2379
    volumes: ["n3:/var/lib/holdfast"]
    ports: ["127.0.0.1:32379:2379"]

volumes:
  n1:
  n2:
  n3:
