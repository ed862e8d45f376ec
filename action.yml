name: Firedrill
description: Runs failover drills on every change. Known failures come first, then the fixed seeds, and then new ones if you allow time for them.
inputs:
  command:
    description: "`test` finds the deployment and reads firedrill.yaml. `run` takes only what you name, and also runs models."
    default: run
  scenarios:
    description: The files of your deployment, or scenarios and folders of them. With the command `test`, the default names nothing.
    default: drills
  for:
    description: How long to run new seeds after all others, such as 60m. With an empty text, only the fixed seeds run.
    default: 2m
  known:
    description: Folder of the repository that keeps failures as capsules
    default: drill-failures
  arguments:
    description: More arguments of the command, on one line or several, such as `--pull --rto 30s`
    default: ""
  program:
    description: The path or the address of the program. By default it is built from the action's own source, and cached.
    default: ""
runs:
  using: composite
  steps:
    - id: names
      shell: bash
      run: '"$GITHUB_ACTION_PATH/ci/github-names.sh" >> "$GITHUB_OUTPUT"'
      env:
        USE: ${{ github.workflow }} ${{ github.job }} ${{ toJSON(matrix) }} ${{ inputs.scenarios }} ${{ inputs.arguments }}
    - id: built
      if: inputs.program == ''
      uses: actions/cache/restore@v5
      with:
        path: ${{ runner.temp }}/firedrill-${{ steps.names.outputs.source }}
        key: firedrill-program-${{ runner.os }}-${{ runner.arch }}-${{ steps.names.outputs.source }}
    - if: inputs.program == '' && steps.built.outputs.cache-hit != 'true'
      shell: bash
      run: '[ -x "$ROOT/bin/firedrill" ] || cargo install --locked --path "$GITHUB_ACTION_PATH/sim" --root "$ROOT" --target-dir "$ROOT-build"'
      env:
        ROOT: ${{ runner.temp }}/firedrill-${{ steps.names.outputs.source }}
    # The program is saved at once, because a failed drill would skip a save at the end of the job.
    - if: inputs.program == '' && steps.built.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        path: ${{ runner.temp }}/firedrill-${{ steps.names.outputs.source }}
        key: firedrill-program-${{ runner.os }}-${{ runner.arch }}-${{ steps.names.outputs.source }}
    # Pull requests see what the default branch has stored.
    - uses: actions/cache/restore@v5
      with:
        path: ${{ steps.names.outputs.baseline }}.jsonl
        key: ${{ steps.names.outputs.baseline }}-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: ${{ steps.names.outputs.baseline }}-
    - id: images
      if: contains(inputs.arguments, '--pull')
      uses: actions/cache/restore@v5
      with:
        path: ${{ runner.temp }}/firedrill-cache
        key: ${{ steps.names.outputs.images }}-${{ hashFiles('**/*compose*.y*ml') }}
    # The stored runs hold no more than the published results do, in which passwords are masked.
    - uses: actions/cache/restore@v5
      with:
        path: ${{ runner.temp }}/firedrill-cache/runs
        key: runs-of-${{ steps.names.outputs.baseline }}-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: runs-of-${{ steps.names.outputs.baseline }}-
    - shell: bash
      run: FIREDRILL_CACHE=${FIREDRILL_CACHE:-$RUNNER_TEMP/firedrill-cache} "$GITHUB_ACTION_PATH/ci/github.sh"
      env:
        SUBCOMMAND: ${{ inputs.command }}
        SCENARIOS: ${{ inputs.scenarios }}
        FOR: ${{ inputs.for }}
        KNOWN: ${{ inputs.known }}
        ARGUMENTS: ${{ inputs.arguments }}
        PROGRAM: ${{ inputs.program || format('{0}/firedrill-{1}/bin/firedrill', runner.temp, steps.names.outputs.source) }}
        BASELINE: ${{ steps.names.outputs.baseline }}.jsonl
        IS_BASELINE: ${{ github.ref_name == github.event.repository.default_branch }}
    - if: always() && hashFiles('firedrill-results/runs.jsonl') != '' && steps.images.outcome == 'success' && steps.images.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        path: ${{ runner.temp }}/firedrill-cache
        key: ${{ steps.images.outputs.cache-primary-key }}
    - if: always() && inputs.for == ''
      uses: actions/cache/save@v5
      with:
        path: ${{ runner.temp }}/firedrill-cache/runs
        key: runs-of-${{ steps.names.outputs.baseline }}-${{ github.run_id }}-${{ github.run_attempt }}
    - if: always() && github.ref_name == github.event.repository.default_branch
      uses: actions/cache/save@v5
      with:
        path: ${{ steps.names.outputs.baseline }}.jsonl
        key: ${{ steps.names.outputs.baseline }}-${{ github.run_id }}-${{ github.run_attempt }}
    - if: always()
      uses: actions/upload-artifact@v6
      with:
        name: ${{ steps.names.outputs.artefact }}
        path: |
          firedrill-results
          ${{ inputs.known }}
