password: ""
hook: none
note: none
