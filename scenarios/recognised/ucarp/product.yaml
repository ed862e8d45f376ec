name: ucarp
role: floating-address
programs: [ucarp]
