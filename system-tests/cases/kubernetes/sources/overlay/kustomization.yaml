namePrefix: test-
resources: [../base]
