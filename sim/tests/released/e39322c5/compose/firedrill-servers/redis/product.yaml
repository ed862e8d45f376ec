pause: 7s
