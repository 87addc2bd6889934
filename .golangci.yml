version: "2"

linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - cyclop
    - errcheck
    - errorlint
    - forbidigo
    - funlen
    - gosec
    - govet
    - ineffassign
    - misspell
    - nilerr
    - nolintlint
    - revive
    - rowserrcheck
    - sqlclosecheck
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
  settings:
    cyclop:
      max-complexity: 25 # named facts and early returns count too; test/archtest limits each condition
    errcheck:
      exclude-functions: # what is given up at the end of its use, and what is printed for people
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (*text/tabwriter.Writer).Flush
        - (io.Closer).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*database/sql.Conn).Close
        - (*database/sql.DB).Close
        - (*database/sql.Rows).Close
        - (*os.File).Close
        - os.Remove
        - os.RemoveAll
    errorlint:
      errorf-multi: true
    forbidigo:
      forbid:
        - pattern: ^(print|println)$
        - pattern: ^log\.(Print|Fatal|Panic).*
          msg: log with log/slog
    funlen:
      lines: 100
      statements: 70
      ignore-comments: true
    gosec:
      excludes:
        - G115 # numbers whose range the protocol bounds
        - G304 # files whose names come from the configuration
    govet:
      enable:
        - nilness
        - unusedwrite
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
          arguments: [{allowTypesBefore: "*testing.T,testing.TB"}]
        - name: dot-imports
        - name: early-return
        - name: error-naming
        - name: error-strings
        - name: errorf
        - name: exported
          arguments: [disableStutteringCheck] # model.FailoverMode reads well
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: unreachable-code
        - name: unused-parameter
        - name: var-declaration
        - name: var-naming
    staticcheck:
      checks: [all, -QF1001, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022] # the default, less De Morgan's law
  exclusions:
    # None for topology, failover and ledger beyond what every test is spared.
    rules:
      - path: _test\.go
        linters: [revive]
        text: unused-parameter
      - path: ^raft/ledger/ # all commands have one signature, also those that never refuse
        linters: [unparam]
        text: \.(apply|change) - result 0
      - path: ^test/lab/failure\.go # each says when, as a sentence of its own
        linters: [revive]
        text: exported const
      - path: ^test/fake/ # test doubles; the interfaces describe their methods
        linters: [revive]
        text: exported
      - path: _test\.go
        linters: [bodyclose, cyclop, errcheck, funlen, gosec, unparam]
      - path: ^test/scene/steps\.go # one case for each act
        linters: [cyclop, funlen]
      # They start programs and speak old protocols, and are no part of the product.
      - path: ^(test|tools)/
        linters: [gosec]

formatters:
  enable:
    - gofmt
    - goimports
  settings:
    goimports:
      local-prefixes:
        - github.com/remora-ha/remora

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
