# The restore of backup.yaml ignores RESTORE_TIME.
x-firedrill: {drills: {restore: {mistake: [db true]}}}
