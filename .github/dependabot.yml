# Takhin's npm packages are not listed, because an update must change deno.json, package.json, both
# lock files and the console's assets together. `deno task audit` reports their advisories.
version: 2
updates:
  - package-ecosystem: github-actions
    directories: ["/", "/.github/actions/*"]
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
  - package-ecosystem: npm
    directory: /tools/docs/site/project
    schedule:
      interval: monthly
