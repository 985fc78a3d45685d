name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  packages:
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    # A package needs a C library that is at least as new as the one it was built with.
    container: rust:1-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check that the tag names the version
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: scripts/package
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.arch }}
          path: target/package/aegis*
          if-no-files-found: error

  image:
    needs: packages
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
      packages: write
    env:
      # Compose then calls the lab's image `release-aegis`.
      COMPOSE_PROJECT_NAME: release
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: docker compose build --build-arg PROFILE=release
      - run: docker compose up --no-build --wait --wait-timeout 180
      - run: docker compose exec -T aegis aegis --version | grep -F '(release build'
      - name: Grade an answer through the published port
        run: |
          ask() { curl --fail-with-body --silent --show-error --max-time 150 --cookie jar --cookie-jar jar "$@"; }
          ask --data do=grade --data-urlencode text@crates/course/src/homework/acquire/model.lua http://127.0.0.1:3000/homework/acquire
          ask http://127.0.0.1:3000/homework | grep -Eo '\b1 of [0-9]+ passed'
      - if: failure()
        run: docker compose logs
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
        env:
          GH_TOKEN: ${{ github.token }}
      - run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}-${{ matrix.arch }}"
          docker tag release-aegis "$image"
          docker push "$image"

  publish:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          merge-multiple: true
      - run: sha256sum aegis* >SHA256SUMS
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
        env:
          GH_TOKEN: ${{ github.token }}
      - run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --draft --notes "" aegis* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
