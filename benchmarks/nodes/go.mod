module nodes

go 1.18
