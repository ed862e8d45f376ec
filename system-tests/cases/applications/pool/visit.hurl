POST http://web:8000/
HTTP 204
[Asserts]
cookie "visitor[HttpOnly]" exists
header "Warning" not contains "stale"
