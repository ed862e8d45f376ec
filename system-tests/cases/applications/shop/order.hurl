GET http://web:8000/login
HTTP 200
[Captures]
token: xpath "string(//input[@name='csrf']/@value)"

POST http://web:8000/login
[Form]
csrf: {{token}}
password: {{WORD}}
HTTP 303

# firedrill: repeat
POST http://web:8000/orders
`{{value}}`
HTTP 303
