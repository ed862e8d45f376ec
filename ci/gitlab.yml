# Copy this file to .gitlab-ci.yml, and replace OWNER. The first job builds the program, and later ones find it in the cache.
drills:
  image: rust:1
  # GitLab's usual limit of an hour would end the nightly job before its report.
  timeout: 3h
  variables:
    # The objectives and the accepted risks stand in firedrill.yaml. For a model, set SUBCOMMAND to `run`, and name its files in DRILLS.
    SUBCOMMAND: test
    DRILLS: --pull
    # A change runs fixed seeds, so that only the change can fail it. A scheduled pipeline adds new ones for this time.
    NIGHTLY_FOR: 60m
    FIREDRILL_REPOSITORY: https://github.com/OWNER/firedrill
    # Name a tag or a commit here. The cache keeps the first build of a branch.
    FIREDRILL_REVISION: main
    FIREDRILL_CACHE: $CI_PROJECT_DIR/.firedrill/cache
    BASELINE_POLICY: pull
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      variables: {BASELINE_POLICY: pull-push}
    # A branch with a merge request would otherwise get two pipelines.
    - if: $CI_COMMIT_BRANCH && $CI_OPEN_MERGE_REQUESTS && $CI_PIPELINE_SOURCE == "push"
      when: never
    - when: on_success
  cache:
    - key: firedrill-$FIREDRILL_REVISION
      paths: [.firedrill/bin]
      when: always
    # It has the images and the stored runs. The images are downloaded again when this file changes.
    - key: {prefix: firedrill-images, files: [compose.yaml]}
      paths: [.firedrill/cache]
      when: always
    # All branches read the baseline, and only the default branch writes it.
    - key: firedrill-baseline-$CI_JOB_NAME_SLUG
      paths: [.firedrill/baseline.jsonl]
      policy: $BASELINE_POLICY
      unprotect: true
      when: always
  before_script:
    # GitLab lets everyone write the files of a checkout, and MariaDB ignores such a configuration file.
    - find . -name .firedrill -prune -o ! -type l -exec chmod go-w {} +
    # skopeo downloads the images, so the job needs no Docker service.
    - case $DRILLS in *--pull*) apt-get update -qq && apt-get install -y -qq skopeo ;; esac
    - |
      if [ ! -x .firedrill/bin/firedrill ]; then
        source=$(mktemp -d)
        git clone --quiet "$FIREDRILL_REPOSITORY" "$source"
        git -C "$source" checkout --quiet "$FIREDRILL_REVISION"
        cargo install --locked --path "$source/sim" --root .firedrill
      fi
  script:
    - |
      eval set -- $DRILLS
      [ ! -f .firedrill/baseline.jsonl ] || set -- "$@" --baseline .firedrill/baseline.jsonl
      [ "$CI_COMMIT_BRANCH" != "$CI_DEFAULT_BRANCH" ] || set -- "$@" --save-baseline .firedrill/baseline.jsonl
      [ "$CI_PIPELINE_SOURCE" != schedule ] || set -- "$@" --for "$NIGHTLY_FOR"
      .firedrill/bin/firedrill "$SUBCOMMAND" "$@" --known drill-failures --out results
  artifacts:
    when: always
    paths: [results, drill-failures]
    reports:
      junit: results/junit.xml
      codequality: results/code-quality.json
