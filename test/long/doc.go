// Package long tests the script run, which is behind `make test-long`.
package long
