# The minor and patch updates of an ecosystem share one pull request. The cooldown leaves time for a
# broken or malicious version to be withdrawn, and does not delay security updates.
version: 2
updates:
  - package-ecosystem: npm
    directories: [/]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      npm: { update-types: [minor, patch] }
    ignore:
      # These types keep the code to what the oldest supported Node offers.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
      # Later versions are too slow; see src/cli/frame/output/terminal.ts.
      - dependency-name: string-width
        update-types: ["version-update:semver-major"]

  - package-ecosystem: pip
    directories:
      - /clients/python
      - /scripts/artifacts
      - /scripts/reference/sphinx
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    # The client's lower bounds are a promise to its users.
    versioning-strategy: increase-if-necessary
    groups:
      python: { update-types: [minor, patch] }

  - package-ecosystem: gomod
    directories:
      - /bench/peers
      - /clients/go
      - /clients/go/holdfastgocron
      - /clients/go/holdfastotel
      - /test/etcd
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      go: { update-types: [minor, patch] }

  - package-ecosystem: maven
    directories: [/bench/peers/java, /clients/java, /examples/jvm, /examples/spring]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      java: { update-types: [minor, patch] }

  - package-ecosystem: docker
    directories: [/deploy]
    schedule: { interval: weekly }

  - package-ecosystem: github-actions
    directories: [/]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      actions: { patterns: ["*"] }
