services:
  db: {x-firedrill: {machine: one}}
  proxy-1: {x-firedrill: {machine: one}}
