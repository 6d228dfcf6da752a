# Copy this to .github/workflows, and the two scripts beside it to ci/. See docs/tasks.md.
on: {pull_request: {}, issue_comment: {types: [created]}}
env: {FORGE_API: "${{ github.api_url }}/repos/${{ github.repository }}"}
jobs:
  review:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    permissions: {contents: read}
    services:
      postgres: {image: "postgres:17", env: {POSTGRES_PASSWORD: postgres}, ports: ["5432:5432"], options: --health-cmd pg_isready --health-interval 2s}
    steps:
      - {uses: actions/checkout@v4, with: {fetch-depth: 0, persist-credentials: false}}
      # install Elixir and Aiex here
      - run: sudo apt-get update && sudo apt-get install --yes bubblewrap && sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: mix deps.get && aiex create grant service localhost:5432
      - run: aiex review changes --since "origin/$GITHUB_BASE_REF" --markdown > /tmp/review.md
      - {uses: actions/upload-artifact@v4, if: always(), with: {name: review, path: /tmp/review.md}}
  comment:
    needs: review
    if: always() && github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    permissions: {contents: read, pull-requests: write}
    steps:
      - {uses: actions/checkout@v4, with: {ref: "${{ github.base_ref }}"}}
      - {uses: actions/download-artifact@v4, with: {name: review, path: /tmp/review}}
      - run: ci/comment ${{ github.event.number }} /tmp/review/review.md
        env: {FORGE_TOKEN: "${{ github.token }}"}
  follow-up:
    if: github.event.issue.pull_request && startsWith(github.event.comment.body, '/aiex')
    runs-on: ubuntu-latest
    permissions: {contents: read, pull-requests: read}
    steps:
      - uses: actions/checkout@v4
      - run: ci/follow-up ${{ github.event.issue.number }} ${{ github.event.comment.id }}
        env: {FORGE_TOKEN: "${{ github.token }}", AIEX_URL: "https://aiex.example.com", AIEX_TOKEN: "${{ secrets.AIEX_TOKEN }}"}
