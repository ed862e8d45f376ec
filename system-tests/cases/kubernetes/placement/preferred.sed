s/requiredDuring/preferredDuring/
s/- \({topologyKey: .*\)/- {weight: 1, podAffinityTerm: \1}/
