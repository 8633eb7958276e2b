# Builds, signs and publishes image and chart from a tag: docs/development/changing.md#a-release.
name: release
on:
  push:
    tags: ["v*"]
permissions: {}
defaults:
  run:
    shell: bash
jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: write
      packages: write
      id-token: write # cosign signs as this workflow, without a key
    env:
      REGISTRY: ${{ vars.REGISTRY }}
      IMAGE: ${{ vars.REGISTRY }}/noderotation-hooks
      BUILDER: buildah
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Tag, version and changelog agree
        run: |
          : "${REGISTRY:?set the repository variable REGISTRY}"
          version=$(release/version --write)
          git diff --exit-code
          test "$GITHUB_REF_NAME" = "v$version"
          awk -v version="$version" '/^## / { here = $2 == version; next } here' CHANGELOG.md >"$RUNNER_TEMP/notes.md"
          test -s "$RUNNER_TEMP/notes.md"
          echo "VERSION=$version" >>"$GITHUB_ENV"
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
      - uses: azure/setup-helm@v4
      - uses: sigstore/cosign-installer@v3
      - uses: anchore/sbom-action/download-syft@v0
      - run: make check test image
      - name: Log in
        env:
          NAME: ${{ secrets.REGISTRY_USER || github.actor }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD || github.token }}
        # buildah, skopeo, helm and cosign all read docker's credentials.
        run: docker login "${REGISTRY%%/*}" --username "$NAME" --password-stdin <<<"$PASSWORD"
      - name: Publish and sign
        run: |
          digest() { echo "sha256:$(skopeo inspect --raw "docker://$1" | sha256sum | cut -d' ' -f1)"; }
          make push
          cosign sign --yes --recursive "$IMAGE@$(digest "$IMAGE:$VERSION")"
          for architecture in amd64 arm64; do
            cosign attest --yes --type spdxjson --predicate "build/sbom-$architecture.spdx.json" \
              "$IMAGE@$(digest "$IMAGE:$VERSION-$architecture")"
          done
          sed -i "s|repository: noderotation-hooks|repository: $IMAGE|" charts/noderotation/values.yaml
          cp LICENSE charts/noderotation
          helm package charts/noderotation --destination dist
          helm push "dist/noderotation-$VERSION.tgz" "oci://$REGISTRY/charts"
          cosign sign --yes "$REGISTRY/charts/noderotation@$(digest "$REGISTRY/charts/noderotation:$VERSION")"
      - name: Release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file "$RUNNER_TEMP/notes.md" dist/* build/sbom-*.json
