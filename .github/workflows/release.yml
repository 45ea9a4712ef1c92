# A tag such as v0.5.0 publishes the packages with their symbols, the tester's archive, and both images.
name: release
on:
  push:
    tags: ["v*"]
jobs:
  pack:
    runs-on: ubuntu-latest
    container:
      image: mambaorg/micromamba:2-debian12
      # The archive's test mounts /proc in a root of its own.
      options: --privileged --user root
    steps:
      - name: git  # Without it, the checkout has no history, and so no time for the archive's files.
        run: apt-get update && apt-get install -y git ca-certificates
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # Tests read the files of earlier releases.
      - name: build
        run: |
          git config --global --add safe.directory "$PWD"
          tools/compile/toolchain
          tools/setup --all
          tools/production
          test "$(build-production/bin/keelson-sim --version)" = "keelson-sim ${GITHUB_REF_NAME#v}"
      - name: test
        run: |
          tools/test --all
          tools/pytest tests/package/test_archive.py --programs=build-production/bin
          tests/package/production_test.py build-production
      - name: pack
        run: |
          tools/package/release --programs build-production/bin --out out/release
          tools/package/image build-production/keelson_*.deb --out out/release/keelson-image.tar
          cp build-production/*.deb build-production/*.ddeb out/release
          cd out/release
          sha256sum keelson-image.tar ./*.deb ./*.ddeb >>SHA256SUMS
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: out/release
  publish:
    runs-on: ubuntu-latest
    needs: pack
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - name: publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes ./*
