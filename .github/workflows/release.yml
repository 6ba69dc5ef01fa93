# A version tag makes a draft release. Started by hand on a branch, it only builds. CONTRIBUTING.md has the steps.
name: release
on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  notes:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v7
      - if: github.ref_type == 'tag'
        run: .ci/release-notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
  archive:
    needs: notes
    name: ${{ matrix.system }}
    strategy:
      fail-fast: false
      matrix:
        # A native program needs the glibc of the system that has built it, or a later one. So Linux builds on an old one.
        include:
          - { system: linux-x64, runner: ubuntu-24.04, container: "debian:12" }
          - { system: linux-arm64, runner: ubuntu-24.04-arm, container: "debian:12" }
          - { system: win-x64, runner: windows-latest }
          - { system: osx-arm64, runner: macos-latest }
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 40
    steps:
      - if: matrix.container
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates curl git iproute2 libicu72 gcc libc6-dev zlib1g-dev
          # The workspace belongs to the runner's user, and the container runs as root.
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      - run: .ci/release
        env:
          # The tools' packages refer to those of all systems in the matrix.
          RAFTKV_NATIVE_SYSTEMS: linux-x64 linux-arm64 win-x64 osx-arm64
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.system }}
          path: |
            artifacts/release/*.tar.gz
            artifacts/release/*.${{ matrix.system }}.*.nupkg
          if-no-files-found: error
      # The other packages run on every system, so one build is enough.
      - if: matrix.system == 'linux-x64'
        uses: actions/upload-artifact@v7
        with:
          name: packages
          path: |
            artifacts/release/*nupkg
            !artifacts/release/*.linux-x64.*.nupkg
          if-no-files-found: error
  image:
    needs: archive
    name: image-${{ matrix.system }}
    strategy:
      matrix:
        include:
          - { system: linux-x64, runner: ubuntu-24.04 }
          - { system: linux-arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: ${{ matrix.system }}
      - env:
          SYSTEM: ${{ matrix.system }}
        run: |
          archive=$(echo raftkv-*.tar.gz)
          version=${archive#raftkv-}
          version=${version%"-$SYSTEM.tar.gz"}
          mkdir unpacked
          tar -xzf "$archive" -C unpacked --strip-components=1
          docker build -f unpacked/deploy/container/Containerfile --build-context program=unpacked -t "raftkv:$version" unpacked
          docker run --rm "raftkv:$version" --version
          docker run --rm --entrypoint etcd "raftkv:$version" --version
          docker save "raftkv:$version" | gzip >"image-$archive"
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.system }}
          path: image-*.tar.gz
          if-no-files-found: error
  draft:
    if: github.ref_type == 'tag'
    needs: image
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          path: artifacts/release
          merge-multiple: true
      - env:
          GH_TOKEN: ${{ github.token }}
        run: |
          .ci/release-notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" >artifacts/notes.md
          cd artifacts/release
          sha256sum -- * >../SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "RaftKv ${GITHUB_REF_NAME#v}" \
            --notes-file ../notes.md ./* ../SHA256SUMS
  push:
    needs: draft
    runs-on: ubuntu-latest
    timeout-minutes: 15
    # A condition cannot read a secret.
    env:
      HAS_NUGET: ${{ secrets.NUGET_API_KEY != '' }}
      HAS_REGISTRY: ${{ secrets.REGISTRY_PASSWORD != '' }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - if: env.HAS_NUGET == 'true'
        env:
          KEY: ${{ secrets.NUGET_API_KEY }}
        run: |
          # The only source of a new runner is NuGet's public feed.
          feed=$(dotnet nuget list source --format short | awk 'NR == 1 { print $2 }')
          # A tool cannot be installed before the packages of its systems are there.
          for package in RaftKv.{Tool,HistoryChecker}.[a-z]*.nupkg; do
            dotnet nuget push "$package" --source "$feed" --api-key "$KEY" --skip-duplicate
          done
          dotnet nuget push '*.nupkg' --source "$feed" --api-key "$KEY" --skip-duplicate
      - if: env.HAS_REGISTRY == 'true'
        env:
          IMAGE: ${{ vars.REGISTRY_IMAGE }}
          USER_NAME: ${{ vars.REGISTRY_USER }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          : "${IMAGE:?Set the variable REGISTRY_IMAGE.}" "${USER_NAME:?Set the variable REGISTRY_USER.}"
          version=${GITHUB_REF_NAME#v}
          docker login "${IMAGE%%/*}" --username "$USER_NAME" --password-stdin <<<"$PASSWORD"
          for system in linux-x64 linux-arm64; do
            docker load --input "image-raftkv-$version-$system.tar.gz"
            docker tag "raftkv:$version" "$IMAGE:$version-$system"
            docker push "$IMAGE:$version-$system"
          done
          docker buildx imagetools create --tag "$IMAGE:$version" "$IMAGE:$version-linux-x64" "$IMAGE:$version-linux-arm64"
