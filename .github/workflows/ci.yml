name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 4 * * 1" # advisories appear without a commit

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 75
    # Debian as root, with the right to create network namespaces, and with IPv6 on loopback.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup component add clippy rustfmt
      - run: .ci/run

  full:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container: rust:1.100-bookworm
    strategy:
      fail-fast: false
      matrix:
        # Other findings need a person to trace them, so they block only a release.
        part: [released, explore 30 --only-fatal, sweeps, figures, safeguards, builds]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup component add clippy
      - run: .ci/full ${{ matrix.part }}

  package:
    # No other job compiles for musl, or runs on arm64. A release must not be the first to find a fault.
    if: startsWith(github.ref, 'refs/tags/') || github.event_name == 'schedule'
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v7
      - run: phi-agent/packaging/build
      - name: Run the packaged program in a cluster
        run: |
          dpkg-deb --extract target/package-deb/*.deb target/unpacked
          PHI_CURRENT=$PWD/target/unpacked/usr/bin/phi .ci/soak 40 4
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ runner.arch }}
          path: |
            target/package-deb/*.deb
            target/package-deb/*.tar.gz

  release:
    if: startsWith(github.ref, 'refs/tags/')
    needs: [checks, package]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          merge-multiple: true
      # A published release may be immutable. This command uploads the files before it publishes.
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md." ./*.deb ./*.tar.gz

  controller:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup component add clippy
      - run: .ci/full kubernetes lints

  portable:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: rust:1.100-bookworm
      options: --privileged --init # Wine and QEMU run in network namespaces
    steps:
      - uses: actions/checkout@v7
      - run: apt-get update -qq && apt-get install -qq -y iproute2 nftables # or tests are skipped
      - run: .ci/full portable

  advisories:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories
      - uses: EmbarkStudios/cargo-deny-action@v2
        if: ${{ !cancelled() }}
        with:
          manifest-path: phi-agent/kube/Cargo.toml # the controller is a workspace of its own
          command: check advisories

  library:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v7
      - run: cargo test --locked -p phi-core --all-features
      - run: cargo test --locked -p phi-node --features sim,testing --lib

  macos:
    runs-on: macos-latest
    timeout-minutes: 40
    env:
      TMPDIR: /tmp # the usual folder is too deep for the paths of sockets
    steps:
      - uses: actions/checkout@v7
      - run: cargo test --locked --no-fail-fast --workspace
