module tally/advisory_database

go 1.19

require go.etcd.io/bbolt v1.3.9

require golang.org/x/sys v0.4.0 // indirect
