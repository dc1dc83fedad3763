module node

// This is the language version, which you may raise. The starter itself also builds with Go 1.19.
go 1.22
