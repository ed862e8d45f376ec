# Commands that are written as one text.
services:
  escapes:
    image: db
    command: printf "a\nb\tc\d" e\nf 'g\n' \" ""
  substitutions:
    image: db
    command: echo $$(a 'b' | c)d `e "f"` "$$(g h)" '('
  operator:
    image: db
    command: serve --port 1 && echo dropped
  descriptor:
    image: db
    command: serve 2>/dev/null
  lines:
    image: db
    entrypoint: >
      sh -c "echo a \
        b"
      c
