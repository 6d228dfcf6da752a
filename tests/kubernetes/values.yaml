# The release of the tests. Clients, Prometheus and providers are on the control plane's address.
secrets: {create: true}
storage: {size: 1Gi}
rollout: {minReadySeconds: 2}
networkPolicy:
  clients: [{ipBlock: {cidr: 10.99.0.1/32}}]
  monitoring: [{ipBlock: {cidr: 10.99.0.1/32}}]
config: |
  [llm]
  default_model = "offline"
  [[llm.provider]]
  name = "test"
  dialect = "openai"
  base_url = "http://10.99.0.1:443/v1"
  key = "cluster:team"
  [[llm.route]]
  model = "test"
  targets = ["test/model"]
