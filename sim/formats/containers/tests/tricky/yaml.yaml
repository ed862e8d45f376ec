# YAML that the specification forbids, and that Compose reads. The last line has no line break.
x-key: &key.1 FROM_ALIAS
services:
  lists:
    image: db
    command: [
      "serve", # a comment
	"--name", it's,
  -, cat -, ::1
    ]#another
    user:	db
    environment: {
    A: b,
    C: d
      e
    }
  texts:
    image: db
    command: "sh -c '
      echo starting;
      exec serve
    '"
    environment:
      *key.1: value
      ESCAPE: "it\'s"
      FOLDED: 'a

  b'
      BINARY: !!binary YWJj
      INTEGER: !!int "010"
      TEXT: ! 010
      BLOCK: |#a comment
        key: [
        "
      LAST: |
        no line break