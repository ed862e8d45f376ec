# Values without quotes, which Compose may read as numbers, booleans or dates.
services:
  environment:
    image: db
    group_add: [010]
    expose: [0x50]
    environment:
      V0: 1e3
      V1: 1e6
      V2: 1e21
      V3: 1000000.0
      V4: 100000.0
      V5: 123456789.5
      V6: 0.0001
      V7: 0.00001
      V8: 1_000
      V9: 1_0.5
      V10: 0x1F
      V11: 0X1f
      V12: -0x1F
      V13: 0o17
      V14: 017
      V15: -017
      V16: 089
      V17: 0b11
      V18: +5
      V19: .5
      V20: 5.
      V21: -.5
      V22: 0
      V23: -0
      V24: -0.0
      V25: 1.10
      V26: 9223372036854775808
      V27: 18446744073709551616
      V28: 1e999
      V29: 1:30
      V30: 1.2.3
      V31: 0x
      V32: 1e
      V33: _1
      V34: inf
      V35: True
      V36: yes
      V37: off
      V38: ~
      V39: 2024-01-01
      V40: 2024-1-2
      V41: 2024-02-30
      V42: 2024-01-01T10:00:00Z
      V43: 2024-01-01t10:00:00.500+02:00
      V44: 2024-01-01T1:2:3-05:30
      V45: 2024-01-01T10:00:00
      V46: 2024-01-01 10:00:00.25
