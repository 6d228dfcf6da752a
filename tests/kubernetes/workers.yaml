# Added to values.yaml for the tests of workers.
networkPolicy:
  # The provider and two web servers: it is the proxy that has to refuse one of them.
  egress: [{to: [{ipBlock: {cidr: 10.99.0.1/32}}], ports: [{port: 443}, {port: 8081}, {port: 8082}]}]
workers:
  enabled: true
  idleSeconds: 20
  startSeconds: 45
  forges: [{url: "http://10.99.0.1:3000/acme", kind: gitea, tokenSecret: gitea}]
  networkPolicy:
    apiServerEgress: [{to: [{ipBlock: {cidr: 10.99.0.1/32}}], ports: [{port: 6443}]}]
  poolDefaults:
    elixir: 1.19.5
    resources: {requests: {cpu: 250m}}
  pools:
    - {name: plain, env: [{name: SHOP_KEY, value: for-tests}]}
    - {name: database, postgres: {enabled: true}}
    - {name: huge, resources: {requests: {cpu: "4000"}}}
