# Looks for failures in seeds that no sweep has run before, on several machines. To repeat a failing seed:
# dotnet run -c Release --project src/RaftKv.Sim -- replay SEED
name: sweep
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
jobs:
  shard:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      # Each run has its own million seeds. All shards of a run have the same run_id.
      - run: |
          dotnet run -c Release --project src/RaftKv.Sim -- sweep --seeds ${{ github.run_id }}000000.. \
            --shard ${{ matrix.shard }}/4 --time-limit 3600 --reports 10 --json | tee result-${{ matrix.shard }}.txt
        shell: bash
      # failures/ holds a page and a schedule for each failure: replay failures/seed-SEED.json
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: shard-${{ matrix.shard }}
          path: |
            result-*.txt
            failures/
  verdict:
    needs: shard
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - run: dotnet run -c Release --project src/RaftKv.Sim -- merge result-*.txt
  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      - run: dotnet run -c Release --project tools/Torture -- soak --minutes 60
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: soak
          path: /tmp/raftkv-soak-*/*.log
