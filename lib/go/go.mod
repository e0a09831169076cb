module tally.example/tally.git/lib/go

go 1.27.0

require (
	github.com/tetratelabs/wazero v1.12.0
	google.golang.org/protobuf v1.36.12
)

require golang.org/x/sys v0.51.0 // indirect
