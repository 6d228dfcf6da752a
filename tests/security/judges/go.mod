module aiex/judges

go 1.26.0

require (
	github.com/transparency-dev/formats v0.1.1
	golang.org/x/crypto v0.52.0
	golang.org/x/mod v0.44.0
	k8s.io/kms v0.34.3
)

require (
	filippo.io/mldsa v0.0.0-20260215214346-43d0283efc3e // indirect
	golang.org/x/net v0.54.0 // indirect
	golang.org/x/sys v0.45.0 // indirect
	golang.org/x/text v0.37.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20250303144028-a0af3efb3deb // indirect
	google.golang.org/grpc v1.72.1 // indirect
	google.golang.org/protobuf v1.36.5 // indirect
)
