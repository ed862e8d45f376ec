GET http://web:8000/audit
HTTP 200
[Asserts]
jsonpath "$.holders" <= 1
