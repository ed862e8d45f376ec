# A run in real time cannot wait for 20 minutes.
x-firedrill: {drills: {application_within: 40s, whole_within: 40s}}
