# Publishes the manual and the lessons. The repository's settings must name GitHub Actions as the source of its pages.
name: site
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
  pages: write
  id-token: write
concurrency: site
jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      - run: dotnet run --project tools/Site
      - run: dotnet run --project src/RaftKv.Sim -- lessons artifacts/site/lessons
      - uses: actions/upload-pages-artifact@v5
        with:
          path: artifacts/site
      - id: deploy
        uses: actions/deploy-pages@v5
