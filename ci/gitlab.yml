# Copy this file to .gitlab-ci.yml, and replace OWNER. The first job builds the program, and later ones find it in the cache.
drills:
  image: rust:1
  variables:
    FIREDRILL_REPOSITORY: https://github.com/OWNER/firedrill
    # Name a tag or a commit here. The cache keeps the first build of a branch.
    FIREDRILL_REVISION: main
    # Set this to 60m in the settings of a nightly schedule.
    FOR: 2m
  cache:
    key: firedrill-$FIREDRILL_REVISION
    paths: [.firedrill/bin]
    when: always
  before_script:
    # GitLab lets everyone write the files of a checkout, and MariaDB ignores such a configuration file.
    - chmod -R go-w .
    - |
      if [ ! -x .firedrill/bin/firedrill ]; then
        source=$(mktemp -d)
        git clone --quiet "$FIREDRILL_REPOSITORY" "$source"
        git -C "$source" checkout --quiet "$FIREDRILL_REVISION"
        cargo install --locked --path "$source/sim" --root .firedrill
      fi
  script:
    # To test the containers of a Compose file, enable the next line, and replace `run drills` with
    # `run compose.yaml --real --pull --rto 30s --rpo 1s`. The job needs no Docker service.
    # - apt-get update && apt-get install -y skopeo
    - .firedrill/bin/firedrill run drills --known drill-failures --for "$FOR" --out results $(test ! -f baseline.jsonl || echo --baseline baseline.jsonl)
  artifacts:
    when: always
    paths: [results, drill-failures]
    reports:
      junit: results/junit.xml
      codequality: results/code-quality.json
