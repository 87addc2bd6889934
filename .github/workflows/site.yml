# Publishes the documentation and the package repositories on GitHub Pages. This workflow has not run yet.
name: Site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency: site

jobs:
  build:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with:
          node-version: "26"
      - run: npm ci && npm run build
        working-directory: packaging/site
        env:
          SITE_BASE: /${{ github.event.repository.name }}/
      - run: packaging/release/fetch-repositories packaging/site/.vitepress/dist/packages
        env:
          GH_TOKEN: ${{ github.token }}
          PUBLIC_KEY: ${{ vars.PUBLIC_KEY }}
      - uses: actions/upload-pages-artifact@56afc609e74202658d3ffba0e8f6dda462b719fa # v3.0.1
        with:
          path: packaging/site/.vitepress/dist

  publish:
    needs: build
    runs-on: ubuntu-24.04
    environment: github-pages
    permissions:
      pages: write
      id-token: write
    steps:
      - uses: actions/deploy-pages@d6db90164ac5ed86f2b6aed7e0febac5b3c0c03e # v4.0.5
