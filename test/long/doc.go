// Package long tests the scripts behind `make gate` and `make test-long`.
package long
