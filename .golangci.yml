# golangci-lint v2: `make lint`. The rules of the architecture (layers, banned calls, sizes, docs) are not here but in
# test/lint, as Go tests.
version: "2"

run:
  timeout: 30m # .ci/run gives it only the processor time that the tests leave
  modules-download-mode: readonly

linters:
  default: none
  enable:
    - bodyclose      # of the metrics and test clients
    - errcheck
    - errorlint      # errors.As instead of type switches, %w for wrapped errors
    - forbidigo
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      check-type-assertions: false
      exclude-functions:
        - (*strings.Builder).WriteString
        - (*strings.Builder).WriteByte
        - (*strings.Builder).WriteRune
        - (*bytes.Buffer).Write
        # Closing what is only read, or is given up, has no error worth a line. Written files are synced, and that is checked.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (weir/internal/common/base/vfs.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*weir/internal/common/base/vfs.Shared).Release
        - golang.org/x/sys/unix.Close
    errorlint:
      comparison: false # a sentinel that a function of the same package returns unwrapped is compared on hot paths
      asserts: true
      errorf: true
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^runtime\.(GC|Gosched)$
          msg: it hides an ordering that a channel or a lock should show
        - pattern: ^unsafe\.
          msg: no layout of Go's memory is part of a format
        - pattern: ^(context\.TODO)$
          msg: pass the context of the caller, or context.Background where the work has no caller
    govet:
      enable-all: true
      disable:
        - fieldalignment # fields stand in the order in which a reader needs them
        - shadow         # err in an inner block is clear
    lll: # applies from a later commit than the others, so `make lint` runs it separately; it needs no type checking
      line-length: 120
      tab-width: 4
    nolintlint:
      require-explanation: true # say why, for the next reader
      require-specific: true
      allow-unused: false
    staticcheck:
      checks:
        - all
        - -ST1000 # test/lint demands exactly one package comment
        - -ST1003 # generated structs keep Kafka's names
        - -ST1005 # texts that clients see begin and end as Kafka's do
        - -ST1016
        - -ST1020 # comments begin as reads best
        - -ST1021
        - -ST1022
        - -QF* # matters of taste
  exclusions:
    generated: strict
    presets: []
    rules:
      - path: _test\.go$
        linters:
          - bodyclose
          - errcheck
          - errorlint
          - forbidigo
          - wastedassign

formatters:
  enable:
    - gofmt
  exclusions:
    generated: strict

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
