# Publishes a tag such as v0.3.0 to the registry in the variable REGISTRY. All that it does is in two verbs of ./dev (docs/RELEASING.md).
name: release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
concurrency: release-${{ github.ref }}
jobs:
  release:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --privileged  # Debian 13 builds in namespaces of its own
    timeout-minutes: 360
    permissions:
      contents: read
      packages: write
    steps:
      - name: What the two actions need
        run: apt-get update && apt-get install --yes --no-install-recommends git ca-certificates bzip2
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # ./dev fetches GCC, CMake and Python with it, here and in Debian 13, and the tools that push and sign.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: ./dev package --update --reproduce
        env:
          # The checkout belongs to the runner's user, not to the container's.
          GIT_CONFIG_COUNT: 1
          GIT_CONFIG_KEY_0: safe.directory
          GIT_CONFIG_VALUE_0: "*"
      - run: ./dev release --to "$REGISTRY" --version "$GITHUB_REF_NAME" --username "$REGISTRY_USER" --key env://COSIGN_KEY
        env:
          REGISTRY: ${{ vars.REGISTRY }}
          REGISTRY_USER: ${{ vars.REGISTRY_USER || github.actor }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD || secrets.GITHUB_TOKEN }}
          COSIGN_KEY: ${{ secrets.COSIGN_KEY }}
          COSIGN_PASSWORD: ${{ secrets.COSIGN_PASSWORD }}
      - uses: actions/upload-artifact@v4
        with:
          name: package
          path: build/package
          if-no-files-found: error
