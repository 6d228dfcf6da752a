# Values that render every optional part, for the API server to judge.
image: {digest: "sha256:0000000000000000000000000000000000000000000000000000000000000000", pullSecrets: [registry]}
env: [{name: KEY, valueFrom: {secretKeyRef: {name: keys, key: openai}}}]
envFrom: [{secretRef: {name: keys}}]
config: 'telemetry.trace_endpoint = "http://collector.tracing.svc:4317"'
extraVolumes: [{name: kms, emptyDir: {}}]
extraVolumeMounts: [{name: kms, mountPath: /run/kms}]
extraInitContainers: [{name: kms, image: kms, restartPolicy: Always, volumeMounts: [{name: kms, mountPath: /run/kms}]}]
serviceAccount: {create: true, annotations: {role: nodes}}
podSecurityContext: {runAsUser: 1000680000}
storage: {size: 1.5Ti, className: fast, whenScaled: Delete}
scheduling: {nodeSelector: {pool: "1"}, tolerations: [{operator: Exists}], priorityClassName: high}
podLabels: {team: "true"}
podAnnotations: {note: "a: b\n# c"}
networkPolicy: {clients: [{namespaceSelector: {}}]}
service: {type: LoadBalancer, annotations: {internal: "true"}}
expose: {host: aiex.example.com, className: edge, tlsSecret: edge, parentRefs: [{name: edge}], backendCA: {name: team}}
tls: {issuer: {name: team, kind: AWSPCAIssuer, group: awspca.cert-manager.io}, dnsNames: ["*.example.com"]}
backup: {claim: backups, tokenSecret: backup, podLabels: {identity: "true"}, podAnnotations: {note: a}}
monitoring: {enabled: true, labels: {release: prometheus}}
