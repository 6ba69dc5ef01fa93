# The checks that take too long for .ci/run. sweep.yml runs new seeds at the same time.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
jobs:
  check:
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: torture
            run: dotnet run --project tools/Torture -- --minutes 30 --seed $((GITHUB_RUN_ID % 1000000))
          - name: loads
            run: sudo apt-get update && sudo apt-get install -y etcd-server && dotnet run --project tools/Torture -- loads
          - name: program
            run: dotnet run --project src/RaftKv.Sim -- sweep --program --seeds 1..500
          - name: packages
            run: tools/Packages/run
          - name: findings
            run: sudo apt-get update && sudo apt-get install -y postgresql && tools/Findings/check
          - name: scenarios
            run: RAFTKV_SCENARIO_SEEDS=20 RAFTKV_HEAP_LOADS=200 dotnet test tests/Scenarios --filter "Scenarios.Cluster|HeapAccountTests"=true
          - name: upgrade
            run: tools/Torture/upgrade
          - name: simulated-upgrade
            run: tools/RaftKv.Sim.Visitor/upgrade --seeds 1..300
          - name: mutants
            run: mkdir -p artifacts && dotnet run --project tools/Mutation -- --mutants 500 --require 50 --draw $((GITHUB_RUN_ID % 1000000)) -o artifacts/mutants.tsv
          - name: planted-bugs
            run: tools/PlantedBugs/run
          - name: planted-bugs-of-the-core
            run: tools/PlantedBugs/run --explore
          - name: explore
            run: dotnet run --project src/RaftKv.Sim -- explore --seed $((GITHUB_RUN_ID % 1000000)) --depth 2 --steps 2000000000 -o artifacts/explore.html
          - name: steer
            run: first=$((GITHUB_RUN_ID % 1000000 * 10000)); dotnet run --project src/RaftKv.Sim -- steer --seeds $((first + 1))..$((first + 5000)) --variants 30000
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrades build the last release.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      - run: ${{ matrix.run }}
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.name }}
          path: |
            artifacts/*.tsv
            artifacts/explore.*
            failures/
            artifacts/planted-bugs/*/*.txt
          if-no-files-found: ignore
