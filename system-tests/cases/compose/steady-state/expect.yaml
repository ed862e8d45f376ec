drills:
  steady_state:
    expect: true
    accept: {archive: The archive may pause}
