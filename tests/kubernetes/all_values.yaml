# Values that render every optional part, for the API server to judge.
image: {digest: "sha256:0000000000000000000000000000000000000000000000000000000000000000", pullSecrets: [registry]}
env: [{name: KEY, valueFrom: {secretKeyRef: {name: keys, key: openai}}}]
storage: {className: fast, whenScaled: Delete}
scheduling: {nodeSelector: {pool: "1"}, tolerations: [{operator: Exists}], priorityClassName: high}
podLabels: {team: "true"}
podAnnotations: {note: "a: b\n# c"}
networkPolicy: {clients: [{namespaceSelector: {}}]}
service: {type: LoadBalancer, annotations: {internal: "true"}}
expose: {host: aiex.example.com, className: edge, tlsSecret: edge, parentRefs: [{name: edge}]}
tls: {issuer: {name: team}, dnsNames: ["*.example.com"]}
backup: {claim: backups, tokenSecret: backup}
monitoring: {enabled: true, labels: {release: prometheus}}
