x-firedrill: {drills: {checkpoint: redis-cli bgrewriteaof}}
